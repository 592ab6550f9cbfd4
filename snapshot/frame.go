package snapshot

import (
	"errors"
	"fmt"
	"hash/crc32"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// Meta says what a snapshot covers.
type Meta struct {
	Index, Term      uint64   // of the last entry
	Voters, Learners []uint64 // the members at that entry, by ID
}

// errFrame means that a file is not a whole snapshot.
var errFrame = errors.New("not a whole snapshot")

func broken(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errFrame, fmt.Sprintf(format, args...))
}

// maxMeta is the largest metadata that is read, in bytes: room for 100,000 members.
const maxMeta = 1 << 20

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendMeta encodes field 2 of the data.
func appendMeta(b []byte, m Meta) []byte {
	meta, _ := proto.Marshal(&raftpb.SnapshotMetadata{ // numbers can be encoded
		ConfState: &raftpb.ConfState{Voters: m.Voters, Learners: m.Learners},
		Index:     &m.Index, Term: &m.Term,
	})
	return protowire.AppendBytes(protowire.AppendTag(b, 2, protowire.BytesType), meta)
}

// parseMeta decodes the metadata, which begins behind its tag and length. It ignores the joint
// configurations of etcd 3.x, which v2 data never has.
func parseMeta(b []byte) (Meta, error) {
	var meta raftpb.SnapshotMetadata
	if proto.Unmarshal(b, &meta) != nil {
		return Meta{}, broken("the metadata cannot be decoded")
	}
	conf := meta.GetConfState()
	return Meta{Index: meta.GetIndex(), Term: meta.GetTerm(), Voters: conf.GetVoters(), Learners: conf.GetLearners()}, nil
}
