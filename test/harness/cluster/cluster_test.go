//go:build long

package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"pando/test/harness/cluster/history"
	"pando/test/harness/keys"
	"pando/test/harness/need"
	"pando/test/harness/timing"
)

// etcd is Debian's, which the tests of the kit itself are run against.
const etcd = "/usr/bin/etcd"

func startEtcd(t *testing.T) *Cluster {
	t.Helper()
	need.Test(t, need.Program(etcd))
	return Start(t, Options{Size: 3, Binary: At(t, etcd)})
}

// TestNetwork: what the others do not hear of a member is what was cut, in the direction in which it was.
func TestNetwork(t *testing.T) {
	c := startEtcd(t)
	leader := c.AwaitLeader()
	others := c.Without(leader)
	leader.MustPut("/a", "0")
	c.SameTree()

	// A leader that can still speak but hears nobody steps down, and so do those that hear it no more.
	c.Isolate(leader)
	next := c.AwaitLeader(others...)
	next.MustPut("/a", "1")
	if v := leader.Value("/a"); v != "0" {
		t.Errorf("isolated, the old leader has the value %q", v)
	}
	c.Heal()
	c.SameTree()

	// One way is enough to lose the leader, and that it is this way is seen by the other: answers come through.
	next = c.AwaitLeader() // the old one may have come back with a higher term, and caused an election
	quiet := c.Without(next)[0]
	c.Cut(next, quiet)
	next.MustPut("/a", "2")
	if v := quiet.Value("/a"); v == "2" {
		t.Errorf("%v heard through a cut way", quiet)
	}
	c.HealBetween(next, quiet)
	c.SameTree()

	leader = c.AwaitLeader()
	follower := c.Without(leader)[0]
	const late = 200 * time.Millisecond
	c.Delay(leader, follower, late)
	began := time.Now()
	follower.MustPut("/a", "3") // forwarded, and back comes the commit
	if took := time.Since(began); took < late {
		t.Errorf("a delay of %v, and the write took %v", late, took)
	}
	c.Heal()

	for _, m := range c.Without(leader) {
		c.Drop(leader, m)
	}
	next = c.AwaitLeader(c.Without(leader)...)
	if next == leader {
		t.Error("without any connection it still leads")
	}
	c.Heal()
	c.SameTree()
}

// TestProcesses: a member is paused, stopped, killed, wiped, removed, added, and the rest goes on.
func TestProcesses(t *testing.T) {
	c := startEtcd(t)
	leader := c.AwaitLeader()
	leader.Pause()
	next := c.AwaitLeader(c.Without(leader)...)
	next.MustPut("/a", "1")
	leader.Resume()
	c.SameTree()
	leader.Kill()
	next.MustPut("/a", "2")
	leader.Start()
	leader.Stop()
	leader.Start()
	c.SameTree()

	c.Remove(leader, next)
	if err := leader.Wait(Patience); err != nil {
		t.Errorf("removed, it ended with %v", err)
	}
	leader.Wipe()
	c.AddAgain(leader, next)
	leader.Start()
	added := c.Add(next)
	added.Start()
	c.SameTree()
	if n := len(added.List()); n != 4 {
		t.Errorf("%d members", n)
	}
}

// TestHistory: a load with a leader that is killed, judged.
func TestHistory(t *testing.T) {
	c := startEtcd(t)
	h, ctx := history.New(), context.Background()
	w := history.Watch(Endpoints(c.Members()), "/h", 0, true, time.Second)
	watching, stopWatching := context.WithCancel(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		w.Follow(watching)
	}()
	working, stop := context.WithCancel(ctx)
	var loadErr error
	worked := make(chan struct{})
	go func() {
		defer close(worked)
		loadErr = h.Run(working, history.Load{Endpoints: Endpoints(c.Members()), Clients: 6, Keys: []string{"/h/a", "/h/b"}, Queue: "/h/q",
			Mix: history.Mix{Get: 3, Put: 2, CAS: 4, Delete: 1, Post: 1}, Timeout: time.Second, Pause: 10 * time.Millisecond, Seed: 1})
	}()
	c.progress(h, 100)
	leader := c.AwaitLeader()
	leader.Kill()
	c.progress(h, 100)
	leader.Start()
	c.progress(h, 100)
	stop()
	<-worked
	end := c.Members()[0].MustPut("/h/end", "end")
	c.Await("the watcher", Patience, func() error {
		if w.Last() < end.Node.ModifiedIndex {
			return errors.New("behind")
		}
		return nil
	})
	stopWatching()
	<-watched
	events, err := w.Events()
	if err = errors.Join(err, loadErr, history.CheckLinear(h.Ops(), Patience), history.CheckOrder(h.Ops()), history.CheckEvents(events),
		history.CheckTold(h.Ops(), events[:len(events)-1])); err != nil {
		t.Error(err)
	}
	jobs, err := history.Jobs(keys.New(c.Members()[1].Endpoint, 1), Patience, "/h/q")
	if err = errors.Join(err, history.CheckJobs(h.Ops(), jobs)); err != nil {
		t.Error(err)
	}
	c.SameTree()
	t.Log(h)
	if r, err := c.Members()[0].Request(Patience, http.MethodGet, "/v2/stats/self", ""); err != nil || r.Status != http.StatusOK {
		t.Error(r, err)
	}
}

// TestHistoryV3: the same by the v3 API.
func TestHistoryV3(t *testing.T) {
	c := startEtcd(t)
	all, err := history.ConnectV3(Endpoints(c.Members())...)
	if err != nil {
		t.Fatal(err)
	}
	defer all.Close()
	h, w := history.New(), history.WatchV3(all, "h/", 0)
	watching, stopWatching := context.WithCancel(t.Context())
	working, stop := context.WithCancel(t.Context())
	var watcher, load sync.WaitGroup
	watcher.Go(func() { w.Follow(watching) })
	var loadErr error
	load.Go(func() {
		loadErr = h.Run(working, history.Load{Endpoints: Endpoints(c.Members()), V3: true, Clients: 6, Keys: []string{"h/a", "h/b"},
			Mix: history.Mix{Get: 3, Put: 2, CAS: 4, Delete: 1}, Timeout: time.Second, Pause: 10 * time.Millisecond, Seed: 1})
	})
	c.progress(h, 100)
	leader := c.AwaitLeader()
	leader.Kill()
	c.progress(h, 100)
	leader.Start()
	c.progress(h, 100)
	stop()
	load.Wait()
	end := &history.Op{Kind: history.Put, Key: "h/end", Value: "end"}
	if err := history.DoV3(all, Patience, h, end); err != nil {
		t.Fatal(err)
	}
	c.Await("the watcher", Patience, func() error {
		if w.Last() < end.Index {
			return errors.New("behind")
		}
		return nil
	})
	stopWatching()
	watcher.Wait()
	events, err := w.Events()
	if err = errors.Join(err, loadErr, history.CheckLinear(h.Ops(), Patience), history.CheckOrder(h.Ops()), history.CheckEvents(events),
		history.CheckTold(h.Ops(), events)); err != nil {
		t.Error(err)
	}
	t.Log(h)
}

// progress waits for n more writes.
func (c *Cluster) progress(h *history.History, n int) {
	target := h.Acknowledged() + n
	c.Await("writes", Patience, func() error {
		if h.Acknowledged() < target {
			return errors.New("too few")
		}
		return nil
	})
}

// TestStaleReadsAreSeen: what a real follower answers that hears its leader late is found not to be linearizable, unless it is asked
// for a quorum read.
func TestStaleReadsAreSeen(t *testing.T) {
	c := startEtcd(t)
	leader := c.AwaitLeader()
	late := c.Without(leader)[0]
	leader.MustPut("/a", "before")
	c.SameTree()
	writer, reader := keys.New(leader.Endpoint, 1), keys.New(late.Endpoint, 1)
	var h *history.History
	var stale *history.Op
	timing.Outrun(t, 200*time.Millisecond, func(delay *timing.Timer) error {
		c.Delay(leader, late, delay.Length)
		h = history.New()
		put := &history.Op{Kind: history.Put, Key: "/b" + delay.Length.String(), Value: "1"}
		if err := history.Do(writer, Patience, h, put); err != nil {
			return err
		}
		stale = &history.Op{Client: 2, Kind: history.Get, Key: put.Key, Outcome: history.Refused, Call: h.Now()}
		if v := late.Value(put.Key); v != "" {
			return fmt.Errorf("it heard at once: %q", v)
		}
		stale.Return = h.Now()
		return nil
	})
	get := &history.Op{Client: 1, Kind: history.Get, Key: stale.Key}
	if err := history.Do(reader, Patience, h, get); err != nil {
		t.Fatal(err)
	}
	if err := history.CheckLinear(h.Ops(), Patience); err != nil {
		t.Error(err)
	}
	if history.CheckLinear(append(h.Ops(), stale), Patience) == nil {
		t.Error("a stale read was not seen")
	}
}
