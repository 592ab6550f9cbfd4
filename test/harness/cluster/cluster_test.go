//go:build long

package cluster

import (
	"crypto/tls"
	"errors"
	"fmt"
	"testing"
	"time"

	"pando/test/harness/cluster/history"
	"pando/test/harness/cluster/history/clients"
	"pando/test/harness/need"
	"pando/test/harness/server"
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

// TestSettle: a member behind a link of one byte a second has the last write once it is healed and settled.
func TestSettle(t *testing.T) {
	need.Test(t, need.Program(etcd))
	for _, path := range []string{"", etcd} {
		c := Start(t, Options{
			Size: 3, Binary: At(t, path), Args: []string{"--auto-tls", "--peer-auto-tls"},
			TLS: &tls.Config{InsecureSkipVerify: true}, PeerTLS: true,
		})
		leader := c.Settle()
		late := c.Without(leader)[0]
		c.Narrow(late, 1)
		c.KeepWriting(time.Millisecond, func(n int) { _, _ = leader.Put("/a", fmt.Sprint(n)) })
		server.Until(t, "ten writes", func() bool { return len(leader.Value("/a")) > 1 })
		c.Heal()
		c.Delay(leader, late, Election/5)
		c.Settle()
		if got, want := late.Value("/a"), leader.Value("/a"); got != want {
			t.Errorf("%v: the follower has %q, and the leader %q", c.Kind(), got, want)
		}
	}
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

func observe(t *testing.T, c *Cluster) *clients.Clients {
	all := clients.New(history.New(Election), clients.Options{Dir: "/h", Keys: 2, Pace: 200 * time.Millisecond, Seed: 1})
	t.Cleanup(all.Close)
	c.Observe(all)
	return all
}

// TestHistory: etcd keeps the guarantees under a load whose leader is killed, in either API.
func TestHistory(t *testing.T) {
	for _, load := range []clients.Load{
		{API: history.V2, Mix: clients.Mix{Get: 3, Put: 2, CAS: 4, Delete: 1, Post: 1}},
		{API: history.V3, Mix: clients.Mix{Get: 3, Put: 2, CAS: 4, Delete: 1}},
	} {
		t.Run(load.API.String(), func(t *testing.T) {
			c := startEtcd(t)
			all := observe(t, c)
			watch := clients.Watch{API: load.API, Stream: true, Silence: time.Second}
			for _, m := range c.Members() {
				watch.Members = append(watch.Members, m.Observed())
			}
			w := all.Watch(watch)
			load.Clients, load.TTLs, load.Timeout, load.Pause = 6, true, time.Second, 10*time.Millisecond
			all.Work(load)
			c.progress(all, 100)
			leader := c.AwaitLeader()
			leader.Kill()
			c.progress(all, 100)
			leader.Start()
			c.progress(all, 100)
			odd := all.Rest()
			var end uint64
			c.Await("the last write", Patience, func() (err error) {
				end, err = all.Conclude(leader.Observed(), load.API)
				return err
			})
			c.Await("the watcher", Patience, func() error {
				if w.Last() < end {
					return fmt.Errorf("it is at %d of %d: %v", w.Last(), end, w.Err())
				}
				return nil
			})
			all.Close()
			if err := errors.Join(odd, all.Check()); err != nil {
				t.Error(err)
			}
			t.Log(all.History)
		})
	}
}

// progress waits for n more writes.
func (c *Cluster) progress(all *clients.Clients, n int) {
	target := all.Acknowledged() + n
	c.Await("writes", Patience, func() error {
		if all.Acknowledged() < target {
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
	all := observe(t, c)
	var stale *history.Op
	timing.Outrun(t, 200*time.Millisecond, func(delay *timing.Timer) error {
		c.Delay(leader, late, delay.Length)
		name := delay.Length.String()
		put := &history.Op{Kind: history.Put, Key: "/b" + name, Value: name}
		all.Do(t.Context(), leader.Observed(), Patience, put)
		stale = &history.Op{Kind: history.Get, Key: put.Key, Outcome: history.Refused, Index: put.Index, Call: all.Now()}
		if v := late.Value(put.Key); v != "" || put.Outcome != history.Done {
			return fmt.Errorf("it holds %q after %v", v, put)
		}
		stale.Return = all.Now()
		return nil
	})
	all.Do(t.Context(), late.Observed(), Patience, &history.Op{Kind: history.Get, Key: stale.Key})
	all.Close()
	if err := all.Check(); err != nil {
		t.Error(err)
	}
	all.History.Add(stale)
	if all.Check() == nil {
		t.Error("a stale read was not seen")
	}
}
