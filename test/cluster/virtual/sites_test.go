package virtual

import (
	"testing"

	"pando/test/harness/need"
)

const (
	avoidingOffer = "because of --avoid-leadership"
	noSuccessor   = "no member has taken the leadership over"
)

// Only the member with --avoid-leadership reaches a majority. Each offer would end in an election that
// the same member wins again, and writes would wait for it.
func TestLeadershipIsNotOfferedToAMemberWithoutAMajority(t *testing.T) {
	need.Long(t)
	run(t, usual(5), func(c *cluster) {
		hub, others := c.members[0], c.members[1:]
		_ = hub.stop() // it has not ended by itself
		c.recover(others...)
		hub.start("--avoid-leadership")
		c.recover(c.members...)
		c.pass(3) // all logs are equally long
		for _, m := range others {
			for _, other := range c.without(hub, m) {
				c.cut(m, other)
			}
		}
		hub.insist("GET", "/metrics", "", "etcd_server_is_leader 1")
		c.pass(20) // the members notice the cuts
		before := c.logged(avoidingOffer)
		c.pass(60)
		c.await("a write", hub.write)
		if n := c.logged(avoidingOffer) - before; n > 0 {
			t.Errorf("the leadership was offered %d times", n)
		}

		c.recover(c.members...)
		hub.insist("GET", "/metrics", "", "etcd_server_is_leader 0")
	})
}

// Each pair of willing members is tried, because the IDs decide between equally long logs.
func TestStoppingLeaderPrefersAWillingSuccessor(t *testing.T) {
	need.Long(t)
	for i := range 3 {
		run(t, usual(3), func(c *cluster) {
			distant := c.members[i]
			_ = distant.stop() // it has not ended by itself
			c.recover(c.without(distant)...)
			distant.start("--avoid-leadership")
			for _, m := range c.without(distant) {
				c.recover(c.members...)
				c.pass(3)
				_ = m.stop()
				c.pass(3)
			}
			if n := c.logged(avoidingOffer); n > 0 {
				t.Errorf("%v was handed the leadership %d times", distant, n)
			}
		})
	}
}

// The only other member without --avoid-leadership reaches just the leader, so it could not win an
// election. Each member plays that part once, because the IDs decide between equally long logs.
func TestStoppingLeaderSkipsAnUnfitSuccessor(t *testing.T) {
	need.Long(t)
	for i := range 4 {
		run(t, usual(5), func(c *cluster) {
			leader, unfit := c.members[4], c.members[i]
			distant := c.without(leader, unfit)
			for _, m := range distant {
				_ = m.stop() // it has not ended by itself
				m.start("--avoid-leadership")
				c.recover(c.members...)
			}
			for _, m := range distant {
				c.cut(unfit, m)
				c.cut(m, unfit)
			}
			leader.insist("GET", "/metrics", "", "etcd_server_is_leader 1")
			c.pass(20) // the members notice the cuts
			before := c.logged(noSuccessor)
			_ = leader.stop()
			if c.logged(noSuccessor) > before {
				t.Errorf("with %v cut off, the leader stopped without a successor", unfit)
			}
		})
	}
}
