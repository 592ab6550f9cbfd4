package v3

import (
	"errors"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

func put(key string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte(key)}}}
}

// keep is a put that changes the lease alone.
func keep(key string) *pb.RequestOp {
	op := put(key)
	op.GetRequestPut().IgnoreValue = true
	return op
}

func del(key, end string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte(key), RangeEnd: []byte(end)}}}
}

func either(then, otherwise []*pb.RequestOp) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{Success: then, Failure: otherwise}}}
}

// TestCheckTxn: a transaction writes a key once, whichever branches are taken, and is not too long.
func TestCheckTxn(t *testing.T) {
	type ops = []*pb.RequestOp
	const maxOps = 128
	many := make(ops, maxOps)
	for i := range many {
		many[i] = del("a", "")
	}
	for _, c := range []struct {
		name string
		ops  ops
		want error
	}{
		{"nothing", nil, nil},
		{"two keys", ops{put("a"), put("b")}, nil},
		{"a key twice", ops{put("a"), put("a")}, rpctypes.ErrGRPCDuplicateKey},
		{"put and deleted", ops{put("b"), del("a", "c")}, rpctypes.ErrGRPCDuplicateKey},
		{"deleted twice", ops{del("a", "c"), del("b", "")}, nil},
		{"beside what is deleted", ops{put("c"), del("a", "c")}, nil},
		{"in both branches", ops{either(ops{put("a")}, ops{put("a")})}, nil},
		{"in a branch and outside", ops{either(ops{put("a")}, nil), put("a")}, rpctypes.ErrGRPCDuplicateKey},
		{"in branches of two", ops{either(ops{put("a")}, nil), either(nil, ops{put("a")})}, rpctypes.ErrGRPCDuplicateKey},
		{"deleted in a branch", ops{either(nil, ops{del("a", "")}), put("a")}, rpctypes.ErrGRPCDuplicateKey},
		{"put after all was deleted", ops{del("a", "\x00"), put("b")}, nil},
		{"kept after all was deleted", ops{del("a", "\x00"), keep("b")}, rpctypes.ErrGRPCDuplicateKey},
		{"kept in front of what is deleted", ops{del("b", "\x00"), keep("a")}, nil},
		{"kept after a branch has deleted all", ops{either(nil, ops{del("a", "\x00")}), either(ops{keep("b")}, nil)}, rpctypes.ErrGRPCDuplicateKey},
		{"kept in a branch", ops{either(ops{keep("b")}, ops{put("b")}), del("a", "\x00")}, rpctypes.ErrGRPCDuplicateKey},
		{"deleted by a later transaction", ops{either(ops{put("a")}, nil), either(ops{del("a", "")}, nil)}, nil},
		{"deleted by an earlier one", ops{either(ops{del("a", "")}, nil), either(ops{put("a")}, nil)}, rpctypes.ErrGRPCDuplicateKey},
		{"deleted in the other branch", ops{either(ops{del("a", "c")}, ops{put("b")})}, nil},
		{"in the longer of two ranges", ops{either(ops{del("a", "z"), del("b", "c")}, nil), put("d")}, rpctypes.ErrGRPCDuplicateKey},
		{"no key", ops{put("")}, rpctypes.ErrGRPCEmptyKey},
		{"no request", ops{{}}, rpctypes.ErrGRPCKeyNotFound},
		{"no nested transaction", ops{{Request: &pb.RequestOp_RequestTxn{}}}, rpctypes.ErrGRPCKeyNotFound},
		{"as many as there may be", many, nil},
		{"one more", append(many, del("b", "")), rpctypes.ErrGRPCTooManyOps},
		{"one more, nested", append(many[1:len(many):len(many)], either(ops{put("b"), put("c")}, nil)), rpctypes.ErrGRPCTooManyOps},
	} {
		for _, r := range []*pb.TxnRequest{{Success: c.ops}, {Failure: c.ops}} {
			if err := checkTxn(r, maxOps); !errors.Is(err, c.want) {
				t.Errorf("%s: %v, want %v", c.name, err, c.want)
			}
		}
	}
}
