package v3

import (
	"errors"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"pando/internal/host/fsys"
	"pando/raft/wal"
	"pando/test/harness/server"
)

// TestFailedEntryStopsMember: etcd's applier panics half way through a transaction that Pando never
// proposes. The member ends with the reason, and the next start does not skip the entry.
func TestFailedEntryStopsMember(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s := start(t, "")
	_, err := connect(t, s).Put(t.Context(), "k", "1")
	check(errors.Join(err, s.Stop()))
	data, err := proto.Marshal(&pb.InternalRaftRequest{Txn: &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte("k")}}},
		{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("k"), IgnoreValue: true}}},
	}}})
	check(err)
	found, err := wal.Look(fsys.OS, filepath.Join(s.Dir, "member", "wal"), wal.Position{}, wal.Options{})
	check(err)
	next := wal.Entry{Term: found.Replay.State.Term, Index: uint64(len(found.Replay.Entries)) + 1, Data: data}
	log, err := found.Open()
	check(err)
	check(errors.Join(log.Append(wal.Batch{Entries: []wal.Entry{next}}), log.Close()))
	for range 2 {
		server.Launch(t, server.Options{Dir: s.Dir}).Exits(t, 1, "cannot be applied", "out of range")
	}
}
