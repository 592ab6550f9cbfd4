//go:build long

package virtual

import (
	"errors"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"pando/test/harness/timing"
)

// Votes may be split now and then, so the median counts.
func TestKilledLeaderIsReplacedAtOnce(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		var gaps []time.Duration
		for range 11 {
			c.pass(2)
			leader := c.awaitLeader(c.members...)
			began := time.Now()
			leader.host.Kill()
			c.await("a write", c.without(leader)[0].write)
			gaps = append(gaps, time.Since(began))
			leader.kill()
			c.recover(c.members...)
		}
		slices.Sort(gaps)
		c.t.Log("without a write:", gaps)
		if gaps[len(gaps)/2] > 100*time.Millisecond {
			c.t.Error("that is more than 0.1 s")
		}
	})
}

func TestIsolatedLeaderStepsDown(t *testing.T) {
	runLed(t, 3, func(c *cluster, leader *member, followers []*member) {
		w := leader.watch("a")
		c.isolate(leader)
		var unheard sync.WaitGroup
		unheard.Go(func() { leader.timesOut("PUT", kept("a?value=unheard")) })
		unheard.Go(func() { leader.timesOut("GET", kept("a?quorum=true")) })
		c.loseLeader(leader)
		next := c.awaitLeader(followers...)
		next.put("a", "new")
		leader.holds("a", "old")
		unheard.Wait()

		c.heal(c.members...)
		w.next("set", "new")
		leader.holds("a", "new")
		if now := c.awaitLeader(c.members...); now != next {
			c.t.Errorf("after the old leader has returned, %v leads instead of %v", now, next)
		}
		next.put("a", "last")
		w.next("set", "last")
	})
}

// The leader keeps a majority during each of these cuts, or loses it only for a moment.
func TestCutsThatCostNoElectionAndNoWrite(t *testing.T) {
	runLed(t, 3, func(c *cluster, leader *member, followers []*member) {
		term, victim := leader.term(), followers[0]
		survive := func(timeouts float64, served []*member, cut func()) {
			c.t.Helper()
			c.probe(served, c.election, func() {
				cut()
				c.pass(timeouts)
				c.heal(c.members...)
			})
			victim.put("a", "new")
			if c.awaitLeader(c.members...) != leader || leader.term() != term {
				c.t.Fatal("the cut has caused an election")
			}
		}
		survive(0.6, c.members, func() { c.isolate(leader) })
		survive(4, c.without(victim), func() { c.cut(leader, victim) })
		survive(4, c.without(victim), func() {
			c.cut(victim, leader)
			victim.expect("GET", "/health", "", 503, "false") // it hears its leader, but cannot read
		})
		victim.insist("GET", "/health", "", "true")
		survive(4, c.without(victim), func() { c.cut(victim, followers[1]) })
		survive(2, c.without(victim), func() {
			c.isolate(victim)
			c.loseLeader(victim)
		})
	})
}

func TestWatchesAndTTLsOutliveTheLeader(t *testing.T) {
	runLed(t, 3, func(c *cluster, leader *member, followers []*member) {
		m := followers[0]
		w, due, later := m.watch("a"), m.watch("due"), m.watch("later")
		follow := func(writer *member) {
			if writer.put("a", "new") != w.next("set", "new") {
				c.t.Error("the event does not have the index of its write")
			}
		}
		for range 50 {
			follow(leader)
		}
		began := time.Now()
		leader.put("due", "1&ttl=1")
		leader.put("later", "1&ttl=5")
		due.next("set", "1")
		later.next("set", "1")
		dying := leader.watch("a")
		leader.kill()
		if err := dying.events.Decode(new(any)); !errors.Is(err, io.ErrUnexpectedEOF) {
			c.t.Errorf("the watch at the killed leader has ended with %v", err)
		}
		follow(c.awaitLeader(followers...))
		due.next("expire", "")
		later.next("expire", "")
		if took := time.Since(began); took < 4900*time.Millisecond {
			c.t.Errorf("a TTL of 5 s has lasted %v", took)
		}
		timing.AtMost(c.t, "a TTL of 5 s", time.Since(began), 9*time.Second)
	})
}
