//go:build long

package virtual

import (
	"fmt"
	"net/http"
	"testing"

	"pando/test/harness/need"
)

// TestRevertsToAMemoryImage resumes a sole voter that has one learner. Its cluster has continued from a
// copy of its directory, and has grown to three voters. The image knows the second, but not the third.
func TestRevertsToAMemoryImage(t *testing.T) {
	youths := map[string]steps{"founded": {foundAlone, addLearner}, "restarted": {foundAlone, addLearner, restADay}}
	for youth, before := range youths {
		for _, s := range setups {
			for _, leader := range []int{2, 3} {
				name := fmt.Sprintf("%s,%s,leader=m%d", youth, s, leader)
				t.Run(name, func(t *testing.T) {
					if name != "founded,init,leader=m3" && name != "founded,flags,leader=m3" {
						need.Full(t)
					}
					run(t, s.options(), func(c *cluster) {
						before.play(c)
						playMemoryImage(c, leader)
					})
				})
			}
		}
	}
}

// playMemoryImage expects what playRevert does.
func playMemoryImage(c *cluster, leader int) {
	first := c.members[0]
	resume := first.freeze()
	steps{startAll, promoteStandby, fillUp}.play(c)
	c.members[leader-1].takeLead()
	healthy := c.without(first)
	healthy[0].put("lock", "held")
	c.pass(1)
	resume()
	c.probe(healthy, slowest, func() { c.pass(10) })
	switch status := first.takeLock(); {
	case status == http.StatusPreconditionFailed:
		c.t.Log("caught up")
	case first.ended():
		first.followAdviceForOldCopy(fmt.Sprint(first.kill()))
	default:
		c.t.Fatalf("%v has neither caught up nor exited: a rival for the lock gets %d", first, status)
	}
	c.compare()
	healthy[1].holds("lock", "held")
}

// addLearner gives a sole voter a replica or, with etcd's flags, a standby.
func addLearner(c *cluster) {
	if c.selfManaged {
		addOne(c)
		return
	}
	standby := c.newMember()
	record := fmt.Sprintf(`{"peerURLs":[%q],"isLearner":true}`, standby.peerURL())
	c.members[0].insist("POST", "/v3/cluster/member/add", record, "members")
	c.enlist(standby)
	startAll(c)
}

func promoteStandby(c *cluster) {
	if !c.selfManaged {
		c.members[0].insist("POST", "/v3/cluster/member/promote", fmt.Sprintf(`{"ID":%q}`, c.members[1].v3ID()), "members")
	}
}

func (m *member) takeLead() {
	c, target := m.c, fmt.Sprintf(`{"targetID":%q}`, m.v3ID())
	c.awaitLeader(c.members...).insist("POST", "/v3/maintenance/transfer-leadership", target, "header")
	c.awaitLeader(m)
}

// freeze takes the member's process off the network, where a sole voter keeps its term and its log. The
// member's next start is on a copy of its directory. resume kills that successor, and puts the process back.
func (m *member) freeze() (resume func()) {
	m.c.note("freeze", m)
	m.host.Kill()
	process, host, dir, starts := m.process, m.host, m.dir, m.starts
	m.process, m.dir = nil, m.image()
	resumed := false
	m.c.t.Cleanup(func() {
		if !resumed {
			_ = process.Close() // the test has failed already
		}
	})
	return func() {
		m.revert(dir)
		m.process, m.host, m.starts, resumed = process, host, starts, true
		host.Revive()
	}
}
