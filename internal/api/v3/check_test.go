package v3

import (
	"errors"
	"fmt"
	"slices"
	"strings"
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

// TestNestedScans: nesting may multiply the parts of a transaction, but not the scans of one key.
func TestNestedScans(t *testing.T) {
	type ops = []*pb.RequestOp
	const maxOps = 128
	compare := func(key, end string) *pb.RequestOp {
		op := either(nil, nil)
		op.GetRequestTxn().Compare = []*pb.Compare{{Key: []byte(key), RangeEnd: []byte(end)}}
		return op
	}
	get := func(key, end string) *pb.RequestOp {
		return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte(key), RangeEnd: []byte(end)}}}
	}
	// nest spreads n operations over nested transactions. Each # in the key and the end becomes the operation's number.
	nest := func(n int, op func(key, end string) *pb.RequestOp, key, end string) (nested ops) {
		var all ops
		for i := range n {
			number := fmt.Sprint(i)
			all = append(all, op(strings.ReplaceAll(key, "#", number), strings.ReplaceAll(end, "#", number)))
		}
		for part := range slices.Chunk(all, 50) {
			nested = append(nested, either(part, nil))
		}
		return nested
	}
	for _, c := range []struct {
		name    string
		ops     ops
		refused bool
	}{
		{"a range as often as a flat transaction can", nest(3*maxOps, compare, "a", "b"), false},
		{"once more", nest(3*maxOps+1, compare, "a", "b"), true},
		{"one key", nest(1000, compare, "a", ""), true},
		{"ranges that differ but overlap", nest(1000, compare, "a#", "b#"), true},
		{"ranges without an end", nest(1000, compare, "a#", "\x00"), true},
		{"reads of a range", nest(1000, get, "a", "b"), true},
		{"deletions of a range", nest(1000, del, "a", "b"), true},
		{"a key within a range", append(nest(200, compare, "k", ""), nest(200, get, "a", "z")...), true},
		{"a range beside empty ranges", append(nest(1000, get, "z", "a"), nest(400, get, "b", "c")...), true},
		{"ranges that only touch", append(nest(300, compare, "a", "b"), nest(300, compare, "b", "c")...), false},
		{"different keys", nest(3000, compare, "k#", ""), false},
		{"different keys and a lock", append(nest(1800, compare, "k#", ""), nest(60, compare, "lock", "")...), false},
		{"comparisons of different prefixes", nest(3000, compare, "#/", "#0"), false},
		{"deletions of different prefixes", nest(3000, del, "#/", "#0"), false},
		{"reads of one key", nest(3000, get, "a", ""), false},
	} {
		var want error
		if c.refused {
			want = rpctypes.ErrGRPCTooManyOps
		}
		for _, r := range []*pb.TxnRequest{{Success: c.ops}, {Failure: c.ops}} {
			if err := checkTxn(r, maxOps); !errors.Is(err, want) {
				t.Errorf("%s: %v, want %v", c.name, err, want)
			}
		}
	}

	reads := slices.Repeat(ops{get("a", "b")}, maxOps)
	compares := slices.Repeat([]*pb.Compare{{Key: []byte("a"), RangeEnd: []byte("b")}}, maxOps)
	if err := checkTxn(&pb.TxnRequest{Compare: compares, Success: reads, Failure: reads}, maxOps); err != nil {
		t.Errorf("the largest flat transaction: %v", err)
	}
}
