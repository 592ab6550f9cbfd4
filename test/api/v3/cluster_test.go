package v3

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// three starts a cluster that serves the v3 API.
func three(t *testing.T, args ...string) *cluster.Cluster {
	t.Helper()
	return startThree(t, cluster.Options{Args: args, Direct: true})
}

// threeOnNetwork starts three members for a test that cuts or delays links.
func threeOnNetwork(t *testing.T, args ...string) *cluster.Cluster {
	t.Helper()
	return startThree(t, cluster.Options{Args: args})
}

// steadyThree is three for a test that needs the leader to stay.
func steadyThree(t *testing.T) *cluster.Cluster {
	t.Helper()
	return startThree(t, cluster.Options{Steady: true, Direct: true})
}

func startThree(t *testing.T, o cluster.Options) *cluster.Cluster {
	t.Helper()
	o.Size, o.Binary, o.Args = 3, cluster.Chosen(t), append([]string{"--enable-v3"}, o.Args...)
	return cluster.Start(t, o)
}

// sameKeys waits until all members have the same keys, with the same revisions.
func sameKeys(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	c.Await("to have the same keys", cluster.Patience, func() error {
		ctx, cancel := context.WithTimeout(t.Context(), cluster.Request)
		defer cancel()
		seen := map[string]string{}
		for _, m := range c.Members() {
			client := content.Connect(t, m.Endpoint)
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
	ctx := server.Context(t)
	for i, m := range c.Members() {
		if _, err := content.Connect(t, m.Endpoint).Put(ctx, fmt.Sprint("from", i), m.Name); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range c.Members() {
		got, err := content.Connect(t, m.Endpoint).Get(ctx, "from", clientv3.WithPrefix())
		if err != nil || len(got.Kvs) != 3 {
			t.Errorf("%s shows %v, %v", m.Name, got, err)
		}
	}
	sameKeys(t, c)
}

// beyondMemory is more writes than a leader keeps in memory for members that lag.
const beyondMemory = 10_500

// disconnect cuts a member off until Heal, and keeps no message for it. After Isolate or Pause it
// would get the appends that were under way, which can hold more entries than the leader forgets.
func disconnect(c *cluster.Cluster, m *cluster.Member) {
	for _, other := range c.Without(m) {
		c.Drop(m, other)
	}
}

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
	need.Long(t)
	t.Parallel()
	c := three(t, "--snapshot-count", "100")
	leader := c.AwaitLeader()
	late, never := c.Without(leader)[0], c.Without(leader)[1]
	client := content.Connect(t, leader.Endpoint)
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
	need.Long(t)
	t.Parallel()
	c := threeOnNetwork(t, "--snapshot-count", "100")
	leader := c.AwaitLeader()
	cut := c.Without(leader)[0]
	ctx := t.Context()
	client := content.Connect(t, leader.Endpoint)
	if _, err := client.Put(ctx, "k", "0"); err != nil {
		t.Fatal(err)
	}
	sameKeys(t, c)
	watch := content.Connect(t, cut.Endpoint).Watch(ctx, "k", clientv3.WithCreatedNotify())
	<-watch
	disconnect(c, cut)
	const writes = 100
	for i := range writes {
		writeMany(t, client, beyondMemory/writes)
		if _, err := client.Put(ctx, "k", fmt.Sprint(i+1)); err != nil {
			t.Fatal(err)
		}
	}
	c.Heal()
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

// TestSessionsOutliveLeaders: a lease that is renewed through a follower lives on when the leader
// goes, and ends with its keys when the renewals do.
func TestSessionsOutliveLeaders(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := three(t)
	ctx, cancel := context.WithTimeout(t.Context(), 4*patience)
	defer cancel()
	var client *clientv3.Client
	var killed *cluster.Member
	var held int64
	timing.Outrun(t, 3*time.Second, func(timer *timing.Timer) error {
		if killed != nil {
			killed.Start()
		}
		killed = c.AwaitLeader()
		client = content.Connect(t, c.Without(killed)[0].Endpoint)
		lease := grantFor(t, client, timer.Seconds())
		_, err := client.Put(ctx, "lock", "", clientv3.WithLease(lease.ID))
		killed.Kill()
		for end := time.Now().Add(timer.Length * 5 / 3); err == nil && time.Now().Before(end); {
			timing.Hold(timer.Length / 3)
			err = timer.Restart(func() error { return keepAlive(ctx, client, lease.ID) })
		}
		if err != nil {
			return err
		}
		got, err := client.Get(ctx, "lock")
		if err != nil || len(got.Kvs) != 1 {
			return fmt.Errorf("the lock is gone: %v, %v", got, err)
		}
		held = got.Header.Revision
		return nil
	})
	r := <-client.Watch(ctx, "lock", clientv3.WithRev(held+1))
	if r.Err() != nil || len(r.Events) != 1 || r.Events[0].Type != clientv3.EventTypeDelete {
		t.Errorf("%v, %v", r.Events, r.Err())
	}
}

// TestLeasesOutliveTwoLeaders: a lease that is due when a leader is cut off, and is renewed at the
// next one, does not end when the first leads again.
func TestLeasesOutliveTwoLeaders(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := threeOnNetwork(t)
	ctx, cancel := context.WithTimeout(t.Context(), 4*patience)
	defer cancel()
	timing.Outrun(t, 2*time.Second, func(timer *timing.Timer) error {
		first := c.AwaitLeader()
		defer c.Heal()
		leases := cutOffWithLeases(t, c, first, timer.Length)
		if len(leases) == 0 {
			return errors.New("all leases were due before the leader was cut off")
		}
		others := content.Connect(t, cluster.Endpoints(c.Without(first))...)
		renewAll := func() (err error) {
			for _, id := range leases {
				err = errors.Join(err, keepAlive(ctx, others, id))
			}
			return err
		}
		pause := func() { timing.Hold(timer.Length / 4) }
		for _, step := range []func(){
			func() { c.AwaitLeader(c.Without(first)...) },
			func() { c.Heal(); c.AwaitLeader() },
			func() { c.MoveLeader(first) },
			pause, pause, pause, pause, // all could have ended meanwhile
		} {
			step()
			if err := timer.Restart(renewAll); err != nil {
				return err
			}
		}
		return nil
	})
}

// cutOffWithLeases isolates the leader, and returns leases that become due one after the other
// while it does not know that yet.
func cutOffWithLeases(t *testing.T, c *cluster.Cluster, leader *cluster.Member, ttl time.Duration) []clientv3.LeaseID {
	client := content.Connect(t, leader.Endpoint)
	due := map[clientv3.LeaseID]time.Time{} // at the earliest
	for range 20 {
		at := time.Now().Add(ttl)
		due[grantFor(t, client, int64(ttl.Seconds())).ID] = at
		timing.Hold(ttl * 3 / 80)
	}
	c.Isolate(leader)
	maps.DeleteFunc(due, func(_ clientv3.LeaseID, at time.Time) bool { return time.Now().After(at) })
	return slices.Collect(maps.Keys(due))
}
