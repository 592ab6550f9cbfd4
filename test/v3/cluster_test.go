package v3

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"pando/test/harness/cluster"
)

// three starts a cluster that serves the v3 API.
func three(t *testing.T, args ...string) *cluster.Cluster {
	t.Helper()
	return cluster.Start(t, cluster.Options{Size: 3, Binary: cluster.Chosen(t), Args: append([]string{"--enable-v3"}, args...)})
}

// sameKeys waits until all members have the same keys, with the same revisions.
func sameKeys(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	c.Await("to have the same keys", cluster.Patience, func() error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		seen := map[string]string{}
		for _, m := range c.Members() {
			client := connectTo(t, m.Endpoint)
			sum, err := client.HashKV(ctx, m.Endpoint, 0)
			client.Close()
			if err != nil {
				return err
			}
			seen[fmt.Sprint(sum.Hash, sum.HashRevision, sum.CompactRevision)] += m.Name + " "
		}
		if len(seen) != 1 {
			return fmt.Errorf("different hashes: %v", seen)
		}
		return nil
	})
}

// TestClusterTakesWrites: each member takes writes, and each shows them.
func TestClusterTakesWrites(t *testing.T) {
	t.Parallel()
	c := three(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for i, m := range c.Members() {
		if _, err := connectTo(t, m.Endpoint).Put(ctx, fmt.Sprint("from", i), m.Name); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range c.Members() {
		got, err := connectTo(t, m.Endpoint).Get(ctx, "from", clientv3.WithPrefix())
		if err != nil || len(got.Kvs) != 3 {
			t.Errorf("%s shows %v, %v", m.Name, got, err)
		}
	}
	sameKeys(t, c)
}

// beyondMemory is more writes than a leader keeps in memory for members that lag.
const beyondMemory = 10_500

// writeMany writes to a hundred keys, from several clients at once.
func writeMany(t *testing.T, client *clientv3.Client, writes int) {
	t.Helper()
	var writers sync.WaitGroup
	var next atomic.Int64
	for range 64 {
		writers.Go(func() {
			for i := next.Add(1); i <= int64(writes); i = next.Add(1) {
				if _, err := client.Put(t.Context(), fmt.Sprint("fill", i%100), strings.Repeat("x", int(i%100))); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	writers.Wait()
}

// TestLaggingMemberGetsDatabase: a member that needs a snapshot gets the database with it. That holds if it had one before, if it
// had none, and for a new member. Its watches go on.
func TestLaggingMemberGetsDatabase(t *testing.T) {
	t.Parallel()
	c := three(t, "--snapshot-count", "100")
	leader := c.AwaitLeader()
	late, never := c.Without(leader)[0], c.Without(leader)[1]
	client := connectTo(t, leader.Endpoint)
	never.Kill()
	writeMany(t, client, 10)
	late.Kill()
	never.Start()
	writeMany(t, client, beyondMemory)
	late.Start()
	sameKeys(t, c)
	late.AwaitLog("installed a snapshot")
	added := c.Add(leader)
	added.Start()
	writeMany(t, client, 10)
	sameKeys(t, c)
	added.AwaitLog("installed a snapshot")
}

// TestWatchOverSnapshot: a watch on a member that is cut off, and then gets a snapshot, misses nothing.
func TestWatchOverSnapshot(t *testing.T) {
	t.Parallel()
	c := three(t, "--snapshot-count", "100")
	leader := c.AwaitLeader()
	cut := c.Without(leader)[0]
	ctx := t.Context()
	client := connectTo(t, leader.Endpoint)
	if _, err := client.Put(ctx, "k", "0"); err != nil {
		t.Fatal(err)
	}
	sameKeys(t, c)
	watch := connectTo(t, cut.Endpoint).Watch(ctx, "k", clientv3.WithCreatedNotify())
	<-watch
	cut.Pause()
	const writes = 100
	for i := range writes {
		writeMany(t, client, beyondMemory/writes)
		if _, err := client.Put(ctx, "k", fmt.Sprint(i+1)); err != nil {
			t.Fatal(err)
		}
	}
	cut.Resume()
	for next := 1; next <= writes; {
		r, ok := <-watch
		if !ok || r.Err() != nil {
			t.Fatalf("the watch ended before %d: %v", next, r.Err())
		}
		for _, e := range r.Events {
			if string(e.Kv.Value) != fmt.Sprint(next) {
				t.Fatalf("the watch saw %s instead of %d", e.Kv.Value, next)
			}
			next++
		}
	}
	cut.AwaitLog("installed a snapshot")
}

// TestSessionsOutliveLeaders: a session that is held through a follower lives on when the leader goes, and ends when its owner does.
func TestSessionsOutliveLeaders(t *testing.T) {
	t.Parallel()
	c := three(t)
	leader := c.AwaitLeader()
	follower := c.Without(leader)[0]
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	client := connectTo(t, follower.Endpoint)
	session, err := concurrency.NewSession(client, concurrency.WithTTL(3))
	if err != nil {
		t.Fatal(err)
	}
	lock := concurrency.NewMutex(session, "lock")
	if err := lock.Lock(ctx); err != nil {
		t.Fatal(err)
	}
	leader.Kill()
	select {
	case <-session.Done():
		t.Fatal("the session has ended")
	case <-time.After(5 * time.Second): // longer than its TTL
	}
	if got, err := client.Get(ctx, lock.Key()); err != nil || len(got.Kvs) != 1 {
		t.Fatalf("the lock is gone: %v, %v", got, err)
	}
	session.Orphan() // nobody renews it any more
	watch := client.Watch(ctx, lock.Key(), clientv3.WithCreatedNotify())
	<-watch
	if got, err := client.Get(ctx, lock.Key()); err != nil || len(got.Kvs) == 0 {
		return
	}
	if r := <-watch; r.Err() != nil || len(r.Events) != 1 || r.Events[0].Type != clientv3.EventTypeDelete {
		t.Errorf("%v, %v", r.Events, r.Err())
	}
}

// TestLeasesOutliveTwoLeaders: what is due when a leader is cut off, and is renewed at the next one, does not end when the first
// leads again.
func TestLeasesOutliveTwoLeaders(t *testing.T) {
	t.Parallel()
	c := three(t)
	first := c.AwaitLeader()
	ctx, cancel := context.WithTimeout(t.Context(), 2*cluster.Patience)
	defer cancel()
	client := connectTo(t, first.Endpoint)
	const ttl = 2 * time.Second
	due := map[clientv3.LeaseID]time.Time{} // at the earliest
	next := time.NewTicker(75 * time.Millisecond)
	defer next.Stop()
	for range 20 { // one after the other is due while the leader does not know yet that it is cut off
		asked := time.Now()
		lease, err := client.Grant(ctx, int64(ttl.Seconds()))
		if err != nil {
			t.Fatal(err)
		}
		due[lease.ID] = asked.Add(ttl)
		<-next.C
	}
	c.Isolate(first)
	maps.DeleteFunc(due, func(_ clientv3.LeaseID, at time.Time) bool { return time.Now().After(at) })
	if len(due) == 0 {
		t.Fatal("all leases were due before the leader was cut off")
	}
	others := connectTo(t, cluster.Endpoints(c.Without(first))...)
	renewAll := func() {
		t.Helper()
		for id := range due {
			if _, err := others.KeepAliveOnce(ctx, id); err != nil {
				t.Fatalf("lease %x: %v", id, err)
			}
		}
	}
	second := c.AwaitLeader(c.Without(first)...)
	renewAll()
	c.Heal()
	c.AwaitLeader()
	renewAll()
	id, err := strconv.ParseUint(first.ID(second), 16, 64)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := connectTo(t, second.Endpoint).MoveLeader(ctx, id); err != nil {
		t.Fatal(err)
	}
	next.Reset(500 * time.Millisecond)
	for range 4 { // all could have ended meanwhile
		renewAll()
		<-next.C
	}
}
