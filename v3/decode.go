package v3

import (
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// maxNesting is how many transactions may enclose one that is proposed. Every release can decode
// such an entry: each level takes two messages, and the entry, the outermost transaction and the
// innermost operation take four.
const maxNesting = (protowire.DefaultRecursionLimit - 4) / 2

// maxEntryDepth bounds the nested messages of an entry that is read. It allows more than
// maxNesting does, because etcd and Pando 1.0.0 proposed deeper transactions.
const maxEntryDepth = 10 * protowire.DefaultRecursionLimit

// decodeRequest reads a client's message and drops the fields that it does not know, so that they
// stay out of the log. A later version could give them a meaning, and etcd 3.4 and 3.5 cannot read
// an entry in which a known field has the wrong type.
func decodeRequest(data mem.BufferSlice, into any) error {
	request, ok := into.(proto.Message)
	if !ok {
		return fmt.Errorf("cannot decode a request into %T", into)
	}
	whole := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer whole.Free()
	return proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(whole.ReadOnlyData(), request)
}

// The fields of an InternalRaftRequest that are looked for in entries which are not applied yet.
const (
	fieldCompaction  protowire.Number = 7
	fieldLeaseRevoke protowire.Number = 9
)

// requestIn decodes an entry if it is a v3 request with that field, and returns nil otherwise. It
// skips over other entries without copying them. v2's fields of these numbers are integers.
func requestIn(e *raftpb.Entry, field protowire.Number) *pb.InternalRaftRequest {
	for rest := e.GetData(); len(rest) > 0 && e.GetType() == raftpb.EntryNormal; {
		number, kind, n := protowire.ConsumeField(rest)
		if n < 0 {
			break
		}
		if number == field && kind == protowire.BytesType {
			r, _ := Decode(e.GetData()) // Apply reports what cannot be decoded
			return r
		}
		rest = rest[n:]
	}
	return nil
}
