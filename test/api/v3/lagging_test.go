package v3

import (
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/need"
	"pando/test/harness/server/content"
)

// TestLaggingMemberKnowsOfTheFirstWrites: a follower that has no database yet does not refuse what
// another member has acknowledged.
func TestLaggingMemberKnowsOfTheFirstWrites(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c, ctx := threeOnNetwork(t, "--request-timeout=2m"), t.Context()
	leader := c.AwaitLeader()
	follower := c.Without(leader)[0]
	ahead, behind := content.Connect(t, leader.Endpoint), content.Connect(t, follower.Endpoint)
	if _, err := behind.Get(ctx, "k"); err != nil {
		t.Fatal(err)
	}
	c.Delay(leader, follower, 200*time.Millisecond)
	lease, err := ahead.Grant(ctx, 3600)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ahead.RoleAdd(ctx, "role"); err != nil {
		t.Fatal(err)
	}
	put, err := ahead.Put(ctx, "k", "v")
	if err != nil {
		t.Fatal(err)
	}
	revision, kv := put.Header.Revision, pb.NewKVClient(behind.ActiveConnection())
	var asking sync.WaitGroup
	for name, ask := range map[string]func() (any, error){
		"compact": func() (any, error) { return kv.Compact(ctx, &pb.CompactionRequest{Revision: revision}) },
		"range":   func() (any, error) { return behind.Get(ctx, "k", clientv3.WithRev(revision)) },
		"put": func() (any, error) {
			return behind.Put(ctx, "k", "", clientv3.WithIgnoreValue(), clientv3.WithLease(lease.ID))
		},
		"renew": func() (any, error) { return behind.KeepAliveOnce(ctx, lease.ID) },
		"role":  func() (any, error) { return behind.RoleGet(ctx, "role") },
	} {
		asking.Go(func() {
			if _, err := ask(); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
	asking.Wait()
}
