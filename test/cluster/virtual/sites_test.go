package virtual

import "testing"

// Only the member with --avoid-leadership reaches a majority. Each offer would end in an election that
// the same member wins again, and writes would wait for it.
func TestLeadershipIsNotOfferedToAMemberWithoutAMajority(t *testing.T) {
	const offer = "because of --avoid-leadership"
	run(t, usual(5), func(c *cluster) {
		hub, others := c.members[0], c.members[1:]
		for _, m := range c.members {
			_ = m.stop() // none has ended by itself
		}
		for _, m := range others {
			for _, other := range c.without(hub, m) {
				c.cut(m, other)
			}
			m.start()
		}
		hub.start("--avoid-leadership")
		c.await("a write", hub.write)
		c.pass(30)
		if n := c.logged(offer); n > 0 {
			t.Errorf("the leadership was offered %d times", n)
		}

		c.recover(c.members...)
		hub.insist("GET", "/metrics", "", "etcd_server_is_leader 0")
		if n := c.logged(offer); n != 1 {
			t.Errorf("after the cuts, the leadership was offered %d times", n)
		}
	})
}
