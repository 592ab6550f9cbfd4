package v3

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func grantFor(t *testing.T, c *clientv3.Client, ttl int64) *clientv3.LeaseGrantResponse {
	t.Helper()
	granted, err := c.Grant(t.Context(), ttl)
	if err != nil {
		t.Fatal(err)
	}
	return granted
}

// besideRelease starts three members, of which the first runs the last release.
func besideRelease(t *testing.T, o cluster.Options) *cluster.Cluster {
	t.Helper()
	o.Size, o.Binary = 3, cluster.Chosen(t)
	c := cluster.New(t, o)
	c.Members()[0].Become(cluster.At(t, server.LastRelease(t)))
	c.StartAll()
	return c
}

// TestRenewalsInABurst: each member answers a burst whole and in order, whichever version leads.
func TestRenewalsInABurst(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := besideRelease(t, cluster.Options{})
	client := content.Connect(t, c.Members()[1].Endpoint)
	leases := []*clientv3.LeaseGrantResponse{grantFor(t, client, 600), {ID: 1}, grantFor(t, client, 700)}
	for _, leader := range c.Members()[:2] {
		c.MoveLeader(leader)
		for _, m := range c.Members() {
			renewInABurst(t, content.Connect(t, m.Endpoint), leases, 600)
		}
	}
}

// TestRenewalsInABurstAlone: direct answers do not overtake those about a missing lease.
func TestRenewalsInABurstAlone(t *testing.T) {
	t.Parallel()
	client := content.Connect(t, server.Start(t, server.Options{}).Endpoint)
	live := grantFor(t, client, 600)
	renewInABurst(t, client, []*clientv3.LeaseGrantResponse{live}, 600)
	renewInABurst(t, client, []*clientv3.LeaseGrantResponse{live, {ID: 1}, live}, 600)
}

func renewInABurst(t *testing.T, c *clientv3.Client, leases []*clientv3.LeaseGrantResponse, count int) {
	t.Helper()
	stream, err := pb.NewLeaseClient(c.ActiveConnection()).LeaseKeepAlive(t.Context())
	for i := 0; i < count && err == nil; i++ {
		err = stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(leases[i%len(leases)].ID)})
	}
	if err != nil {
		t.Fatal(err)
	}
	_ = stream.CloseSend() // Recv reports a failure
	for i := range count {
		want := leases[i%len(leases)]
		if got, err := stream.Recv(); err != nil || got.ID != int64(want.ID) || got.TTL != want.TTL {
			t.Fatalf("answer %d is %v, %v, want %v", i, got, err, want)
		}
	}
	if _, err := stream.Recv(); !errors.Is(err, io.EOF) {
		t.Errorf("the stream ends with %v", err)
	}
}

// TestCutOffLeaderRenewsNothing: the others may elect a leader at which the lease runs out.
func TestCutOffLeaderRenewsNothing(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := threeOnNetwork(t)
	leader := c.AwaitLeader()
	client := content.Connect(t, leader.Endpoint)
	id := grantFor(t, client, 600).ID
	if _, err := client.KeepAliveOnce(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	c.Isolate(leader)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if got, err := client.KeepAliveOnce(ctx, id); err == nil {
		t.Errorf("renewed without a quorum: %v", got)
	}
	c.Heal()
	if _, err := client.KeepAliveOnce(t.Context(), id); err != nil {
		t.Error(err)
	}
}

// TestLeaseOutlastsAnElection: the minimum is in the entry, so other settings do not change it later.
func TestLeaseOutlastsAnElection(t *testing.T) {
	t.Parallel()
	s := start(t, "", "--election-timeout", "50000") // the lease outlasts the test's patience
	granted := grantFor(t, connect(t, s), 1)
	s.Kill()
	got, err := connect(t, start(t, s.Dir)).TimeToLive(t.Context(), granted.ID)
	if err != nil || granted.TTL != 75 || got.GrantedTTL != 75 {
		t.Errorf("granted for %d s, and after a restart %v, %v", granted.TTL, got, err)
	}
}

// TestRevokeNamesItsRevision: the header has the revision that deleted the keys, also amid writes.
func TestRevokeNamesItsRevision(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, ""))
	ctx := t.Context()
	for range 8 {
		server.Repeat(t, 0, func(int) { _, _ = c.Put(ctx, "other", "") })
	}
	deletions := c.Watch(ctx, "leased", clientv3.WithFilterPut(), clientCreated)
	<-deletions
	for range 30 {
		id := grantFor(t, c, 600).ID
		if _, err := c.Put(ctx, "leased", "", clientv3.WithLease(id)); err != nil {
			t.Fatal(err)
		}
		revoked, err := c.Revoke(ctx, id)
		if err != nil {
			t.Fatal(err)
		}
		if at := (<-deletions).Events[0].Kv.ModRevision; at != revoked.Header.Revision {
			t.Fatalf("deleted at revision %d, but the answer says %d", at, revoked.Header.Revision)
		}
	}
}

// TestRenewalsFollowRights: an open stream loses its right to renew together with its user.
func TestRenewalsFollowRights(t *testing.T) {
	t.Parallel()
	s := start(t, "", "--bcrypt-cost", "4")
	c, ctx := connect(t, s), t.Context()
	done := must.Return(t)
	login := func(name string) *clientv3.Client {
		return content.ConnectWith(t, clientv3.Config{Endpoints: []string{s.Endpoint}, Username: name, Password: "secret"})
	}
	for _, name := range []string{"root", "ann"} {
		done(c.UserAdd(ctx, name, "secret"))
		done(c.RoleAdd(ctx, name))
		done(c.UserGrantRole(ctx, name, name))
	}
	done(c.RoleGrantPermission(ctx, "ann", "hers", "", clientv3.PermissionType(clientv3.PermWrite)))
	done(c.AuthEnable(ctx))
	root, ann := login("root"), login("ann")
	for i, forbid := range []func(clientv3.LeaseID){
		func(id clientv3.LeaseID) { done(root.Put(ctx, "other", "", clientv3.WithLease(id))) },
		func(clientv3.LeaseID) { done(root.UserRevokeRole(ctx, "ann", "ann")) },
	} {
		id := grantFor(t, ann, 600).ID
		done(ann.Put(ctx, "hers", "", clientv3.WithLease(id)))
		stream, err := pb.NewLeaseClient(ann.ActiveConnection()).LeaseKeepAlive(ctx)
		done(stream, err)
		done(nil, stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(id)}))
		done(stream.Recv())
		forbid(id)
		done(nil, stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(id)}))
		if got, err := stream.Recv(); !errors.Is(err, rpctypes.ErrGRPCPermissionDenied) {
			t.Errorf("case %d: %v, %v", i, got, err)
		}
	}
}
