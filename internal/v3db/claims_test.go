package v3db

import (
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"pando/store"
)

func TestOnlyMarkedEntriesClaimOrYield(t *testing.T) {
	put := func(lease int64) []*pb.RequestOp {
		return []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Lease: lease}}}}
	}
	nested := []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{Success: put(8)}}}}
	for _, test := range []struct {
		r        *pb.InternalRaftRequest
		claimed  []uint64
		yieldsTo uint64
	}{
		{r: &pb.InternalRaftRequest{Put: &pb.PutRequest{Value: contestedEnd}}},
		{r: &pb.InternalRaftRequest{Put: &pb.PutRequest{Lease: 7}}, claimed: []uint64{7}},
		{r: &pb.InternalRaftRequest{Txn: &pb.TxnRequest{Success: put(7), Failure: nested}}, claimed: []uint64{7, 8}},
		{r: &pb.InternalRaftRequest{LeaseRevoke: &pb.LeaseRevokeRequest{ID: 7}}, yieldsTo: 7},
	} {
		check := func(wantClaimed []uint64, wantYieldsTo uint64) {
			data, err := proto.Marshal(test.r)
			claimed, yieldsTo := Claims(data)
			if err != nil || !slices.Equal(claimed, wantClaimed) || yieldsTo != wantYieldsTo {
				t.Errorf("%v claims %v and yields to %d (%v)", test.r, claimed, yieldsTo, err)
			}
		}
		test.r.Header = &pb.RequestHeader{ID: contested}
		check(nil, 0)
		MarkContested(test.r)
		check(test.claimed, test.yieldsTo)
	}
	v2 := store.Command{Method: store.MethodPut, Path: "/1/a", Val: "b"}
	if claimed, yieldsTo := Claims(append(v2.Marshal(), contestedEnd...)); claimed != nil || yieldsTo != 0 {
		t.Errorf("a v2 write claims %v and yields to %d", claimed, yieldsTo)
	}
}
