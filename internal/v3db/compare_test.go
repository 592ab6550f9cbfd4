package v3db

import (
	"fmt"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

// Members of 1.0.0 read the whole range, and have to come to the same verdict.
func TestComparisonsByPagesAgreeWithEtcd(t *testing.T) {
	file := backend.NewDefaultBackend(silent, t.TempDir()+"/db")
	defer file.Close()
	kv := mvcc.New(silent, file, &lease.FakeLessor{}, mvcc.StoreConfig{})
	defer kv.Close()
	const keys = 3 * comparedKeys
	name := func(i int) []byte { return fmt.Appendf(nil, "%03d", i) }
	for i := range keys {
		kv.Put(name(i), name(i), lease.NoLease)
	}
	for count := range keys + 2 {
		for bound := range keys + 3 {
			for result := range pb.Compare_CompareResult_name {
				for _, c := range []*pb.Compare{
					{Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: name(bound)}},
					{Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: int64(bound)}},
				} {
					c.Key, c.RangeEnd, c.Result = name(0), name(count), pb.Compare_CompareResult(result)
					r := &pb.TxnRequest{Compare: []*pb.Compare{c}}
					want, _, _ := txn.Txn(t.Context(), silent, r, false, kv, nil, false)
					got, _, _ := txn.Txn(t.Context(), silent, r, false, comparing(kv, r), nil, false)
					if got.Succeeded != want.Succeeded {
						t.Errorf("%v: %v", c, got.Succeeded)
					}
				}
			}
		}
	}
}
