package share

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// end asks for the end of the share. keep may be empty.
func (b *both) end(keep string) *keys.Answer {
	b.t.Helper()
	return server.Do(b.t, b.endpoint, http.MethodDelete, "/v2/shares"+shared+"?keep="+keep)
}

// refusesEnd expects that a key stands in the way of the end.
func (b *both) refusesEnd(keep, key string) *keys.Answer {
	b.t.Helper()
	a := b.end(keep)
	if a.Status != http.StatusPreconditionFailed || !strings.HasPrefix(a.Cause, key+" expires through") {
		b.t.Fatalf("the end with keep=%s beside %s: %v", keep, key, a)
	}
	return a
}

func (b *both) isShared() bool {
	b.t.Helper()
	return strings.Contains(server.Get(b.t, b.endpoint+"/v2/shares"), shared)
}

// expiring are the ways to write a key that expires.
var expiring = map[string]struct {
	api   string
	write func(b *both, key string)
}{
	"a TTL":                  {"v2", (*both).putWithTTL},
	"a lease":                {"v3", func(b *both, key string) { b.putWithLease(key) }},
	"its directory's TTL":    {"v2", func(b *both, key string) { b.putBelowTTL("/s/d", key) }},
	"the shared directory's": {"v2", func(b *both, key string) { b.putBelowTTL(shared, key) }},
}

func (b *both) putWithTTL(key string) {
	server.Do(b.t, b.endpoint, http.MethodPut, keys.Path(key), "value", "1", "ttl", "1000")
	b.want[key] = "1"
}

func (b *both) putWithLease(key string) clientv3.LeaseID {
	lease, err := b.v3.Grant(b.t.Context(), 1000)
	must.Succeed(b.t, err)
	b.commit(clientv3.OpPut(key, "1", clientv3.WithLease(lease.ID)))
	b.want[key] = "1"
	return lease.ID
}

// putBelowTTL writes a key through v3, and then lets a directory above it expire through v2.
func (b *both) putBelowTTL(dir, key string) {
	b.commit(clientv3.OpPut(key, "1"))
	server.Do(b.t, b.endpoint, http.MethodPut, keys.Path(dir), "dir", "true", "prevExist", "true", "ttl", "1000")
	b.want[key] = "1"
}

func TestNoKeyLosesItsExpiry(t *testing.T) {
	t.Parallel()
	const lock = "/s/d/_lock"
	other := map[string]string{"v2": "v3", "v3": "v2"}
	b, _ := startShared(t, server.Options{})
	for name, kind := range expiring {
		kind.write(b, lock)
		if a := b.refusesEnd("", lock); !strings.Contains(a.Cause, "--keep "+kind.api+", which deletes") {
			t.Errorf("%s: no advice: %v", name, a)
		}
		if a := b.refusesEnd(other[kind.api], lock); strings.Contains(a.Cause, "--keep") || !b.isShared() {
			t.Errorf("%s: %v", name, a)
		}
		if a := b.end(kind.api); !a.OK() || b.isShared() {
			t.Fatalf("%s: the end that keeps the expiring copy: %v", name, a)
		}
		inV2 := server.Do(t, b.endpoint, http.MethodDelete, keys.Path(lock)).OK()
		inV3 := b.commit(clientv3.OpDelete(lock)).Responses[0].GetResponseDeleteRange().Deleted > 0
		if inV2 != (kind.api == "v2") || inV3 != (kind.api == "v3") {
			t.Errorf("%s: v2 has kept the key: %t, v3: %t", name, inV2, inV3)
		}
		server.Do(t, b.endpoint, http.MethodDelete, keys.Path(shared, "recursive", "true"))
		share(t, b.endpoint, shared)
	}
}

// A finished move passes: its keys with a TTL have run out, or were written again through v3.
func TestEndAfterAMove(t *testing.T) {
	t.Parallel()
	b, s := startShared(t, server.Options{})
	b.putWithTTL("/s/moved")
	b.putWithLease("/s/new")
	b.refusesEnd("", "/s/moved")
	b.refusesEnd("v2", "/s/new")
	out, status := server.TryPando(t, "--endpoints", s.Endpoint, "share", "--end", "--keep", "v3", shared)
	if status == 0 || !strings.Contains(out, "/s/moved expires through v2") {
		t.Errorf("status %d: %s", status, out)
	}
	b.check("the refusals")

	b.putWithLease("/s/moved")
	server.Do(t, s.Endpoint, http.MethodPut, keys.Path("/s/left"), "ttl", "1")
	server.Do(t, s.Endpoint, http.MethodPut, keys.Path("/s/empty"), "dir", "true", "ttl", "1000")
	server.Do(t, s.Endpoint, http.MethodPut, keys.Path("/s-beside"), "ttl", "1000")
	server.Until(t, "the end", func() bool { return b.end("v3").OK() })
	left, err := b.v3.Get(t.Context(), shared+"/", clientv3.WithPrefix())
	if err != nil || len(left.Kvs) != 2 || left.Kvs[0].Lease == 0 || left.Kvs[1].Lease == 0 {
		t.Errorf("v3 has %v, %v", left, err)
	}
}

// The database is ahead of a replay, so its leases are not those that the end has met.
func TestReplayKeepsTheDecision(t *testing.T) {
	t.Parallel()
	b, s := startShared(t, server.Options{})
	crash := func() {
		server.Get(t, s.Endpoint+"/v2/snapshot") // which commits the database
		s.Kill()
		s = server.Start(t, server.Options{Dir: s.Dir})
		b.use(s.Endpoint)
	}
	lease := b.putWithLease("/s/lock")
	b.refusesEnd("", "/s/lock")
	b.refusesEnd("v2", "/s/lock")
	must.Return(t)(b.v3.Revoke(t.Context(), lease))
	b.commit(clientv3.OpPut("/s/later", "1"))
	b.want = map[string]string{"/s/later": "1"}
	index := server.Put(t, s.Endpoint, "/elsewhere", "1").Index
	crash()
	b.check("a replay of the refusals")
	server.Get(t, fmt.Sprint(s.Endpoint, "/v2/past/keys/s/later?index=", index)) // an undo replays them too

	if a := b.end(""); !a.OK() {
		t.Fatal(a)
	}
	b.putWithLease("/s/later")
	if crash(); b.isShared() {
		t.Error("a later lease has undone the end")
	}
}

// Locks come and go while the share ends. None may stay behind as a permanent copy.
func TestShareEndsAmidLocks(t *testing.T) {
	t.Parallel()
	b, s := startShared(t, server.Options{})
	ctx := server.Context(t)
	lease, err := b.v3.Grant(ctx, 1000)
	must.Succeed(t, err)
	v2, err := client.New(client.Config{Endpoints: []string{s.Endpoint}, Timeout: server.Patience})
	must.Succeed(t, err)
	for round := range 20 {
		var ended atomic.Bool
		var holder sync.WaitGroup
		holder.Go(func() {
			for !ended.Load() { // the checks below see what a failed request has left
				if round%2 == 0 {
					_, _ = v2.Set(ctx, "/s/lock", "", client.SetOptions{TTL: time.Hour})
					_, _ = v2.Delete(ctx, "/s/lock", client.DeleteOptions{})
				} else {
					_, _ = b.v3.Put(ctx, "/s/lock", "", clientv3.WithLease(lease.ID))
					_, _ = b.v3.Delete(ctx, "/s/lock")
				}
			}
		})
		timing.Hold(time.Duration(b.random.IntN(5000)) * time.Microsecond)
		err := v2.EndShare(ctx, shared)
		ended.Store(true)
		holder.Wait()
		if refused := client.IsCode(err, client.CodeTestFailed); refused != b.isShared() || (err != nil && !refused) {
			t.Fatalf("round %d: %v", round, err)
		}
		b.check(fmt.Sprint("round ", round))
		share(t, s.Endpoint, shared)
	}
}

func TestEndIsGuardedWhileV3IsOff(t *testing.T) {
	t.Parallel()
	b, s := startShared(t, server.Options{})
	b.putWithTTL("/s/ttl")
	b.putWithLease("/s/leased")
	must.Succeed(t, s.Stop())
	b.endpoint = server.Start(t, server.Options{Dir: s.Dir, Args: []string{"--enable-v3=false"}}).Endpoint
	b.refusesEnd("v3", "/s/ttl")
	b.refusesEnd("v2", "/s/leased")
}

// The entry commits after its request has timed out.
func TestEndThatTimesOut(t *testing.T) {
	need.Full(t)
	t.Parallel()
	m := cluster.Start(t, cluster.Options{Size: 1, Binary: cluster.Chosen(t)}).Members()[0]
	b := newBoth(t)
	b.use(m.Endpoint)
	share(t, m.Endpoint, shared)
	b.putWithTTL("/s/lock")
	heal := m.DelaySyncs(12 * time.Second)
	if a := b.end("v3"); a.Status < http.StatusInternalServerError {
		t.Fatal(a)
	}
	heal()
	server.Eventually(t, "a write after the end", func() error {
		_, err := m.Put("/elsewhere", "1")
		return err
	})
	b.check("the timeout")
}

// A member of 1.15.0 could not apply the entry, but goes on sharing.
func TestNoEndBesideTheLastRelease(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 2, Binary: cluster.Chosen(t)})
	current, old := c.Members()[0], c.Members()[1]
	b := newBoth(t)
	b.use(current.Endpoint)
	share(t, current.Endpoint, shared)
	b.putWithLease("/s/lock")
	b.refusesEnd("", "/s/lock") // the clean stop covers this entry with a snapshot
	restartAs := func(path string) {
		old.Stop()
		old.Become(cluster.At(t, path))
		old.Start()
		old.AwaitLog("etcdserver: published")
		c.Settle()
	}
	restartAs(server.LastRelease(t))
	if a := b.end("v3"); a.Status != http.StatusServiceUnavailable || !strings.Contains(a.Cause, "member "+old.Name) {
		t.Error(a)
	}
	if out, status := server.TryPando(t, "--endpoints", current.Endpoint, "share", "--end", shared); status != 4 || !b.isShared() {
		t.Errorf("the command has gone on to the earlier release, and has the status %d: %s", status, out)
	}
	b.use(old.Endpoint)
	b.check("the downgrade")
	restartAs("")
	if a := b.end("v3"); !a.OK() {
		t.Error(a)
	}
}

func TestCostOfAnEnd(t *testing.T) {
	need.Full(t)
	b, s := startShared(t, server.Options{})
	lease := b.putWithLease("/s/lock")
	for i := range 100 {
		var puts []clientv3.Op
		for j := range 100 {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/s/locks/%d/%d", i, j), "1", clientv3.WithLease(lease)))
		}
		b.commit(puts...)
	}
	cpu := func() float64 { return server.Metric(t, s.Endpoint, "process_cpu_seconds_total") }
	for _, step := range []struct {
		keep   string
		status int
	}{{"", http.StatusPreconditionFailed}, {"v3", http.StatusOK}} {
		before := cpu()
		if a := b.end(step.keep); a.Status != step.status {
			t.Fatal(a)
		}
		timing.AtMost(t, "keep="+step.keep, time.Duration((cpu()-before)*float64(time.Second)), 200*time.Millisecond)
	}
}
