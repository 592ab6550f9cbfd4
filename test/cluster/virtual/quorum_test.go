//go:build long

package virtual

import "testing"

// A request that has failed at a member without a leader is not applied when the quorum returns.
func TestLoneSurvivor(t *testing.T) {
	for name, left := range map[string]struct {
		size  int
		leads bool
	}{"the leader of three": {3, true}, "a follower of three": {3, false}, "the leader of two": {2, true}} {
		t.Run(name, func(t *testing.T) {
			runLed(t, left.size, func(c *cluster, leader *member, followers []*member) {
				if left.leads {
					leader.outlive(followers...)
				} else {
					followers[0].outlive(followers[1], leader) // in this order, or there would be an election
				}
			})
		})
	}
}

func (m *member) outlive(others ...*member) {
	c, term, stranger := m.c, m.term(), m.c.newMember()
	for _, other := range others {
		other.kill()
	}
	c.loseLeader(m)
	m.timesOut("PUT", kept("a?value=zombie"))
	m.timesOut("POST", kept("jobs?value=zombie"))
	m.timesOut("GET", kept("a?quorum=true"))
	m.expect("POST", "/v2/members", stranger.record(), 500, "")
	m.holds("a", "old")
	if m.term() != term {
		c.t.Error("the survivor has raised its term alone")
	}

	c.recover(c.members...) // whatever the survivor still holds is applied before these writes
	m.holds("a", "old")
	m.expect("GET", kept("jobs"), "", 404, "")
	if m.idOf(stranger) != "" {
		c.t.Error("a member was added after its request had failed")
	}
	if terms := m.term() - term; terms > 3 {
		c.t.Errorf("the return of the others has taken %v terms", terms)
	}
}

func TestFiveMembersNeedThree(t *testing.T) {
	runLed(t, 5, func(c *cluster, leader *member, followers []*member) {
		leader.kill()
		followers[0].kill()
		next := c.awaitLeader(followers[1:]...)
		next.put("a", "new")
		c.without(leader, followers[0], next)[0].kill()
		next.timesOut("PUT", kept("b"))
	})
}

func TestLoneFounderWaitsForASecond(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		first := c.members[0]
		c.foundAgain(first)
		c.loseLeader(first)
		first.expect("GET", "/version", "", 200, "not_decided")
		for _, m := range c.members {
			first.expect("GET", "/v2/members", "", 200, m.peerURL())
		}
		first.timesOut("GET", "/v2/keys/") // it has never caught up
		first.timesOut("PUT", kept("a"))
		c.recover(c.members[:2]...)
		c.compare()
	})
}

func TestNoKeyExpiresWithoutAQuorum(t *testing.T) {
	runLed(t, 3, func(c *cluster, leader *member, followers []*member) {
		outlast := func(left []*member, fault func(*member)) {
			w := followers[0].watch("ttl")
			leader.put("ttl", "1&ttl=2")
			w.next("set", "1")
			c.pass(0.2) // all members have the key
			fault(followers[1])
			fault(leader)
			c.loseLeader(left...)
			for _, m := range left {
				m.expect("GET", kept("ttl"), "", 200, `"ttl":-`)
				m.holds("a", "old")
			}
			c.recover(c.members...)
			w.next("expire", "")
		}
		outlast(c.members, c.isolate)
		outlast(followers[:1], func(m *member) { m.kill() })
	})
}

// The list of recent warnings shows the message after the cluster has recovered, when this advice would be harmful.
func TestAdviceToForceIsNotInTheMessage(t *testing.T) {
	runLed(t, 3, func(c *cluster, leader *member, followers []*member) {
		for _, m := range followers {
			m.kill()
		}
		c.pass(10)
		advised := c.logs.FilterMessageSnippet("no quorum: ").FilterFieldKey("advice")
		if advised.Len() == 0 || c.logged("pando recover") > 0 {
			c.t.Error("the advice is not in its own field")
		}
	})
}
