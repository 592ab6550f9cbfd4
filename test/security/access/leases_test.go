package access

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// startSharing starts a server that shares /shut/s, and has passwords only in v2.
func startSharing(t *testing.T) *rig {
	g := start(t, server.Options{})
	g.want(200, stranger, "PUT /v2/shares/shut/s")
	g.protect("v2")
	return g
}

func TestRevocationRacesWithASharedKey(t *testing.T) {
	t.Parallel()
	g := startSharing(t)
	raceRevocations(g, g)
}

func TestRevocationRacesWithAnotherMember(t *testing.T) {
	need.Long(t)
	t.Parallel()
	members := cluster.Start(t, cluster.Options{Size: 3, Args: []string{"--bcrypt-cost=4"}})
	lead := members.AwaitLeader()
	g, others := at(t, lead), members.Without(lead)
	g.want(200, stranger, "PUT /v2/shares/shut/s")
	g.protect("v2")
	a, b := at(t, others[0]), at(t, others[1])
	a.want(200, root2, "GET /v2/keys/?quorum=true")
	b.want(200, root2, "GET /v2/keys/?quorum=true")
	raceRevocations(g, a)
	raceRevocations(a, g)
	raceRevocations(a, b)
}

// raceRevocations has root attach a lease's first shared key while a stranger revokes the lease.
// Exactly one of the two has to succeed.
func raceRevocations(writer, revoker *rig) {
	root, anybody := writer.v3(root2), revoker.v3(stranger)
	for i := range 60 {
		lease, err := root.Grant(writer.ctx, 6000)
		writer.ok(nil, err)
		var written, revoked error
		var wg sync.WaitGroup
		wg.Go(func() { _, revoked = anybody.Revoke(writer.ctx, lease.ID) })
		if key := fmt.Sprint("/shut/s/", lease.ID); i%2 == 0 {
			_, written = root.Put(writer.ctx, key, "v", clientv3.WithLease(lease.ID))
		} else {
			_, written = root.Txn(writer.ctx).Then(clientv3.OpPut(key, "v", clientv3.WithLease(lease.ID))).Commit()
		}
		wg.Wait()
		rootWon := written == nil && status.Code(revoked) == codes.PermissionDenied
		strangerWon := revoked == nil && errors.Is(written, rpctypes.ErrLeaseNotFound)
		if !rootWon && !strangerWon {
			writer.t.Fatalf("try %d: the write ended with %v, and the revocation with %v", i, written, revoked)
		}
	}
}

// Every client but root gets a lease that it can revoke. No password is checked for that, because a
// reverse proxy may pass on the logins or tokens of its own users.
func TestOthersRevokeTheirOwnLeases(t *testing.T) {
	t.Parallel()
	g := startSharing(t)
	for _, login := range []string{stranger, ann2, "web:other"} {
		g.want(200, login, revocationOf(g.leaseIn(g.want(200, login, grantAnyID))))
	}
	foreignToken := []string{"Authorization", "Bearer of.the.proxy"}
	id := g.leaseIn(g.want(200, stranger, grantAnyID, foreignToken...))
	g.want(200, stranger, revocationOf(id), foreignToken...)
	g.ok(nil, g.Stop())
	if log := g.Log(); strings.Contains(log, "wrong user name or password") {
		t.Errorf("the login was checked:\n%s", log)
	}
}

// contestLease has root keep trying a taken lock with its lease, while a stranger at another member
// keeps revoking that lease. It returns a function that stops both.
func contestLease(writer, revoker *rig) (stop func()) {
	root, anybody := writer.v3(root2), revoker.v3(stranger)
	lease := writer.grant(root)
	const key = "/shut/s/lock"
	never, take := clientv3.Compare(clientv3.Version(key), "=", 7), clientv3.OpPut(key, "", clientv3.WithLease(lease))
	ctx, cancel := context.WithCancel(writer.ctx)
	var wg sync.WaitGroup
	repeat := func(call func()) {
		wg.Go(func() {
			for ctx.Err() == nil {
				call()
			}
		})
	}
	// The callers judge what these calls do to other clients.
	repeat(func() { _, _ = root.Txn(ctx).If(never).Then(take).Commit() })
	repeat(func() { _, _ = anybody.Revoke(ctx, lease) })
	stop = func() {
		cancel()
		wg.Wait()
	}
	writer.t.Cleanup(stop)
	return stop
}

// startSteadySharing starts three members that share /shut/s, and all know of v2's passwords.
func startSteadySharing(t *testing.T, binary cluster.Binary) (members *cluster.Cluster, lead *cluster.Member) {
	members = cluster.Start(t, cluster.Options{
		Size: 3, Binary: binary, Steady: true, Args: []string{"--bcrypt-cost=4", "--request-timeout=30s"},
	})
	lead = members.AwaitLeader()
	g := at(t, lead)
	g.want(200, stranger, "PUT /v2/shares/shut/s")
	g.protect("v2")
	members.Settle()
	return members, lead
}

func TestRevocationsHoldUpNoDistantMember(t *testing.T) {
	need.Long(t)
	t.Parallel()
	members, lead := startSteadySharing(t, cluster.Chosen(t))
	near, far := members.Without(lead)[0], members.Without(lead)[1]
	for follower, delay := range map[*cluster.Member]time.Duration{near: 20 * time.Millisecond, far: 100 * time.Millisecond} {
		members.Delay(lead, follower, delay)
		members.Delay(follower, lead, delay)
	}
	contestLease(at(t, lead), at(t, near))
	g := at(t, far)
	for range 3 {
		g.want(201, root2, "POST /v2/keys/open value=v")
		g.want(200, stranger, `POST /v3/kv/put {"key":"YQ=="}`)
	}
}

// A root that gives up on a shared lock ends its session, while its tries with that lease still fail.
func TestRootRevokesAmidFailingTransactions(t *testing.T) {
	t.Parallel()
	g := startSharing(t)
	root := g.v3(root2)
	const key, revocations = "/shut/s/lock", 40
	never := clientv3.Compare(clientv3.Version(key), "=", 7)
	for range revocations {
		lease, err := root.Grant(g.ctx, 6000)
		g.ok(nil, err)
		var revoked atomic.Bool
		var wg sync.WaitGroup
		for range 16 {
			wg.Go(func() {
				for !revoked.Load() {
					take := clientv3.OpPut(key, "", clientv3.WithLease(lease.ID))
					if _, err := root.Txn(g.ctx).If(never).Then(take).Commit(); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		g.want(200, root2, revocationOf(lease.ID))
		revoked.Store(true)
		wg.Wait()
	}
}

// The guard must not hold up a session that ends while its own workers, and root's, still write.
func TestRevocationAmidLeasedWrites(t *testing.T) {
	t.Parallel()
	g := startSharing(t)
	root := g.v3(root2)
	kept, err := root.Grant(g.ctx, 6000)
	g.ok(nil, err)

	busy, stop := context.WithCancel(g.ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	writeWhileItLasts := func(c *clientv3.Client, key string, lease clientv3.LeaseID) {
		for range 4 {
			wg.Go(func() {
				var err error
				for err == nil {
					_, err = c.Put(busy, key, "v", clientv3.WithLease(lease))
				}
				if busy.Err() == nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
					t.Errorf("%s: %v", key, err)
				}
			})
		}
	}
	writeWhileItLasts(root, "/shut/s/kept", kept.ID)
	for key, c := range map[string]*clientv3.Client{"/shut/s/own": root, "/open/own": g.v3(stranger)} {
		for range 10 {
			lease, err := c.Grant(g.ctx, 6000)
			g.ok(nil, err)
			writeWhileItLasts(c, key, lease.ID)
			g.ok(c.Revoke(g.ctx, lease.ID))
		}
	}
	g.want(200, root2, "GET /v2/keys/shut/s/kept")
	g.want(404, root2, "GET /v2/keys/shut/s/own")
}
