//go:build long

package scenario

import (
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/timing"
)

// A way that carries nothing in one direction costs no election and no write, whichever it is: the leader is heard by one
// other member and hears it, and whoever does not hear it is not believed.
func TestOneWayCuts(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	const theLeader, unprobed, probed = 0, 1, 2
	for name, way := range map[string]struct{ from, to int }{
		"from the leader":   {theLeader, unprobed},
		"to the leader":     {unprobed, theLeader},
		"between the other": {unprobed, probed},
	} {
		t.Run(name, func(t *testing.T) {
			cut := func(leader *cluster.Member) error {
				members := append([]*cluster.Member{leader}, c.Without(leader)...)
				p := probing(c.Without(members[unprobed]))
				c.Cut(members[way.from], members[way.to])
				timing.Hold(4 * et)
				c.Heal()
				p.more(c, 5)
				etcd := limits{gap: elected, slowest: rt + short, failing: true}
				p.end(t, by(c, limits{gap: 3 * et / 2, slowest: 3 * et / 2}, etcd, etcd))
				_, err := members[unprobed].Put("/b", name)
				c.SameTree()
				return err
			}
			if c.Kind() == cluster.Pando {
				leaderStays(c, cut)
			} else if err := cut(c.AwaitLeader()); err != nil {
				t.Error(err)
			}
		})
	}
}
