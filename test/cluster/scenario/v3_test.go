//go:build long

package scenario

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/cluster/history"
	"pando/test/harness/seeds"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// TestKillPauseRestartWithV3 is TestKillPauseRestart with clients of both APIs. What holds for the keys of one holds for those of the
// other. Whoever was away for long, or is new, gets a snapshot with the database. All members have the same revisions and hashes
// in the end. A lease lives as long as somebody renews it.
func TestKillPauseRestartWithV3(t *testing.T) {
	faults := faultsFor(6 * time.Second)
	t.Logf("faults: %v", faults)
	random := rand.New(rand.NewPCG(seeds.Of(t), 3))
	c := startFaulty(t, 3, append([]string{"--snapshot-count", "100"}, longHistory...)...)
	for n, left := 0, faults; left > 0 && !t.Failed(); n, left = n+1, left-round {
		r := newRigV3(t, c, n)
		leaveBehind(t, anyVictim(c, random))
		anyVictim(c, random).replace()
		playRound(t, c, n, min(round, left), random)
		r.stop(t)
		r.judge(t)
		r.end() // only now, so that the renewed lease does not end while members are compared
	}
}

// leaveBehind keeps a member away until the others do not hold the log any more that it needs.
func leaveBehind(t *testing.T, v victim) {
	t.Helper()
	v.Kill()
	v.c.AwaitLeader(v.c.Without(v.Member)...)
	fill(t, v.other, "/fill", 10_500)
	v.Start()
	v.AwaitLog("installed a snapshot")
}

// rigV3 is a load on keys with a prefix by the v3 API, with watchers and leases.
type rigV3 struct {
	c        *cluster.Cluster
	number   int
	prefix   string
	client   *clientv3.Client // of all members
	history  *history.History
	names    []string
	watchers []*history.WatcherV3
	from     uint64
	leases   []*heldLease

	quit    context.CancelFunc // ends the load
	working sync.WaitGroup
	wrong   error // what the load met; valid when it has ended

	unwatch  context.CancelFunc // ends the watchers and the renewal of leases
	watching sync.WaitGroup
}

// newRigV3 begins to work below a prefix of its own. What it runs ends with the test at the latest.
func newRigV3(t *testing.T, c *cluster.Cluster, number int) *rigV3 {
	t.Helper()
	endpoints := cluster.Endpoints(c.Members())
	r := &rigV3{c: c, number: number, prefix: fmt.Sprintf("k%d/", number), client: content.Connect(t, endpoints...), history: history.New()}
	for n := range clients / 2 {
		r.names = append(r.names, fmt.Sprint(r.prefix, n))
	}
	begin, err := r.client.Put(t.Context(), r.prefix+"begin", "")
	if err != nil {
		t.Fatal(err)
	}
	r.from = uint64(begin.Header.Revision)
	work, quit := context.WithCancel(context.Background())
	watch, unwatch := context.WithCancel(context.Background())
	r.quit, r.unwatch = quit, unwatch
	t.Cleanup(r.end)
	r.watchers = append(r.watchers, history.WatchV3(r.client, r.prefix, r.from))
	for _, e := range endpoints {
		r.watchers = append(r.watchers, history.WatchV3(content.Connect(t, e), r.prefix, r.from))
	}
	for _, w := range r.watchers {
		r.watching.Go(func() { w.Follow(watch) })
	}
	r.holdLeases(t, watch)
	r.working.Go(func() {
		r.wrong = r.history.Run(work, history.Load{Endpoints: endpoints, V3: true, Clients: clients, Keys: r.names,
			Mix: history.Mix{Get: 2, Put: 1, CAS: 8, Delete: 1}, Timeout: 2 * et, Pause: 20 * time.Millisecond, Seed: seeds.Of(t) + uint64(number)})
	})
	return r
}

// heldLease is a lease with a key.
type heldLease struct {
	key     string
	ttl     time.Duration
	renew   bool
	lives   bool        // until the end
	unheard atomic.Bool // nobody has answered its renewals for so long that it may end all the same
}

// renewed follows the answers to renewals. The channel is closed when the client gives up or is told that the lease has ended.
func (l *heldLease) renewed(answers <-chan *clientv3.LeaseKeepAliveResponse) {
	last := time.Now()
	for range answers {
		last = time.Now()
	}
	l.unheard.Store(time.Since(last) > l.ttl/2) // a third is between two renewals
}

// holdLeases begins with a lease that is renewed, one that is not, and one that has time enough, whatever the clocks say.
func (r *rigV3) holdLeases(t *testing.T, renewing context.Context) {
	t.Helper()
	r.leases = []*heldLease{
		{key: "renewed", ttl: 10 * time.Second, renew: true, lives: true},
		{key: "left", ttl: 2 * time.Second},
		{key: "long", ttl: 24 * time.Hour, lives: true},
	}
	for _, l := range r.leases {
		l.key = fmt.Sprintf("lease%d/%s", r.number, l.key)
		var granted *clientv3.LeaseGrantResponse
		timing.Outrun(t, l.ttl, func(timer *timing.Timer) (err error) {
			l.ttl = timer.Length
			if granted, err = r.client.Grant(t.Context(), timer.Seconds()); err == nil {
				_, err = r.client.Put(t.Context(), l.key, "", clientv3.WithLease(granted.ID))
			}
			return err
		})
		if !l.renew {
			continue
		}
		renewals, err := r.client.KeepAlive(renewing, granted.ID)
		if err != nil {
			t.Fatal(err)
		}
		r.watching.Go(func() { l.renewed(renewals) })
	}
}

// stop ends the load, reads every key once more and waits until the watchers have been told everything and the leases have
// ended that should.
func (r *rigV3) stop(t *testing.T) {
	t.Helper()
	r.quit()
	r.working.Wait()
	for _, name := range r.names {
		r.wrong = errors.Join(r.wrong, history.DoV3(r.client, rt, r.history, &history.Op{Client: clients, Kind: history.Get, Key: name}))
	}
	last := &history.Op{Client: clients, Kind: history.Put, Key: r.prefix + "end", Value: "end"}
	r.wrong = errors.Join(r.wrong, history.DoV3(r.client, rt, r.history, last))
	r.c.Await("the watchers of v3", cluster.Patience, func() error {
		for n, w := range r.watchers {
			if _, err := w.Events(); err == nil && w.Last() < last.Index {
				return fmt.Errorf("watcher %d is at %d of %d", n, w.Last(), last.Index)
			}
		}
		return nil
	})
	for _, l := range r.leases {
		r.c.Await("the lease of "+l.key, cluster.Patience, func() error {
			got, err := r.client.Get(t.Context(), l.key)
			if err == nil && (got.Count == 1) != l.lives && !l.unheard.Load() {
				err = fmt.Errorf("%d keys", got.Count)
			}
			return err
		})
	}
}

// end ends whatever still runs.
func (r *rigV3) end() {
	r.quit()
	r.working.Wait()
	r.unwatch()
	r.watching.Wait()
}

// judge holds the history, the watchers and the members to what they promise.
func (r *rigV3) judge(t *testing.T) {
	t.Helper()
	t.Logf("round %d, v3: %v", r.number, r.history)
	ops := r.history.Ops()
	if err := errors.Join(r.wrong, history.CheckLinear(ops, cluster.Patience), history.CheckOrder(ops)); err != nil {
		t.Error(err)
	}
	first, _ := r.watchers[0].Events()
	for n, w := range r.watchers {
		events, err := w.Events()
		if err = errors.Join(err, history.CheckEvents(events), history.CheckTold(ops, events), history.CheckSame(first, events)); err != nil {
			t.Errorf("watcher %d of v3: %v", n, err)
		}
	}
	members := r.c.Members()
	want := content.ReadV3(t, members[0].Endpoint, int64(r.from))
	for _, m := range members[1:] {
		if d := want.Differs(content.ReadV3(t, m.Endpoint, int64(r.from))); d != "" {
			t.Errorf("%v and %v: %s", members[0], m, d)
		}
	}
}
