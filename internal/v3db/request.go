package v3db

import (
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
)

// asTxn returns a put, a deletion or a transaction as a transaction, and nil for other requests.
func asTxn(r *pb.InternalRaftRequest) *pb.TxnRequest {
	var op pb.RequestOp
	switch {
	case r.Put != nil:
		op.Request = &pb.RequestOp_RequestPut{RequestPut: r.Put}
	case r.DeleteRange != nil:
		op.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: r.DeleteRange}
	default:
		return r.Txn
	}
	return &pb.TxnRequest{Success: []*pb.RequestOp{&op}}
}

// anyOp reports whether an operation matches, in any branch and at any depth. t may be nil.
func anyOp(t *pb.TxnRequest, matches func(*pb.RequestOp) bool) bool {
	found := func(op *pb.RequestOp) bool { return matches(op) || anyOp(op.GetRequestTxn(), matches) }
	return slices.ContainsFunc(t.GetSuccess(), found) || slices.ContainsFunc(t.GetFailure(), found)
}

func isRange(op *pb.RequestOp) bool { return op.GetRequestRange() != nil }

func callerOf(r *pb.InternalRaftRequest) *auth.AuthInfo {
	return &auth.AuthInfo{Username: r.GetHeader().GetUsername(), Revision: r.GetHeader().GetAuthRevision()}
}

// Puts returns the puts of a log entry. Of a transaction it has those of both branches.
func Puts(data []byte) (puts []*pb.PutRequest) {
	r, err := Decode(data)
	if err != nil {
		return nil // the entry was not applied
	}
	anyOp(asTxn(r), func(op *pb.RequestOp) bool {
		if put := op.GetRequestPut(); put != nil {
			puts = append(puts, put)
		}
		return false
	})
	return puts
}

// fieldLeaseRevoke is the number of that field in an InternalRaftRequest.
const fieldLeaseRevoke protowire.Number = 9

// revocationIn decodes an entry if it revokes a lease, and returns nil otherwise. It skips over other
// entries without copying them. v2's field of that number is an integer.
func revocationIn(e *raftpb.Entry) *pb.InternalRaftRequest {
	for rest := e.GetData(); len(rest) > 0 && e.GetType() == raftpb.EntryNormal; {
		number, kind, n := protowire.ConsumeField(rest)
		if n < 0 {
			break
		}
		if number == fieldLeaseRevoke && kind == protowire.BytesType {
			r, _ := Decode(e.GetData()) // Apply reports what cannot be decoded
			return r
		}
		rest = rest[n:]
	}
	return nil
}

// HasRanges reports whether a transaction, which may be nil, has a range at any depth.
func HasRanges(t *pb.TxnRequest) bool { return anyOp(t, isRange) }
