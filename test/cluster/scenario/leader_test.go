//go:build long

package scenario

import (
	"fmt"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/timing"
)

// elected is how long survivors may go without a leader: a bound for any etcd on a busy machine, with split votes.
const elected = 4 * et

func TestScenario01KillTheLeader(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	leader := c.AwaitLeader()
	p := probing(c.Without(leader))
	p.more(c, 5)
	leader.Kill()
	p.more(c, 5)
	c.AwaitLeader(c.Without(leader)...)
	etcd := limits{gap: elected, slowest: rt + time.Second, failing: true}
	p.end(t, by(c, limits{gap: 3 * et / 2, slowest: 3 * time.Second}, etcd, etcd))
	leader.Start()
	c.SameTree()
}

func TestScenario02TerminateTheLeader(t *testing.T) {
	t.Parallel()
	c := startUnhurried(t)
	leader := c.AwaitLeader()
	others := c.Without(leader)
	p := probing(others)
	p.more(c, 5)
	began := time.Now()
	leader.Terminate()
	c.Await("another leader", cluster.Patience, func() error {
		if name := others[0].Leader(); name == leader.Name || name == "" {
			return errStill
		}
		return nil
	})
	timing.AtMost(t, "the handover", time.Since(began), by(c, longElection/2, cluster.Patience, longElection/2))
	if c.Kind() != cluster.Etcd2 {
		handedOver(c, others)
	}
	if err := leader.Wait(cluster.Patience); err != nil {
		t.Logf("it ended with %v", err) // etcd ends by the signal that it caught
	}
	p.more(c, 5)
	etcd := limits{gap: cluster.Patience, slowest: cluster.Patience, failing: true}
	p.end(t, by(c, limits{gap: longElection / 2, slowest: longElection / 2}, etcd, etcd))
	leader.Start()
	c.SameTree()
}

func TestScenario03FreezeTheLeader(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	c.Undisturbed(func(leader *cluster.Member) error {
		others := c.Without(leader)
		leader.MustPut("/a", "old")
		p := probing(others)
		p.more(c, 5)
		leader.Pause()
		p.more(c, 5)
		next := c.AwaitLeader(others...)
		next.MustPut("/a", "new")
		late := send(leader, "PUT", keys.Path("/late"), "value", "1")
		quorum := send(leader, "GET", keys.Path("/a", "quorum", "true"))
		leader.Resume()
		resumed := time.Now()
		now := c.AwaitLeader()
		timing.AtMost(t, "finding the new leader", time.Since(resumed), elected)
		late.ok(t)
		quorum.ok(t)
		if quorum.answer.Node.Value != "new" {
			t.Errorf("a quorum read on the old leader: %v", quorum.answer)
		}
		etcd := limits{gap: elected, slowest: rt + time.Second, failing: true}
		p.end(t, by(c, limits{gap: 2*et + et/2, slowest: 3 * time.Second}, etcd, etcd))
		if now != next {
			return fmt.Errorf("after the old leader resumed, %v leads instead of %v", now, next)
		}
		return nil
	})
	c.SameTree()
}
