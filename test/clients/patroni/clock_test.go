//go:build long

package patroni

import (
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestPatroniWithAWrongClock gives each Pando in turn a wrong clock, as a follower and as the
// leader, and kills it. The leader's key is never created anew, and one PostgreSQL is the primary.
func TestPatroniWithAWrongClock(t *testing.T) {
	need.Full(t)
	t.Parallel()
	const day, year = 24 * time.Hour, 365 * 24 * time.Hour
	pandos := cluster.Start(t, cluster.Options{Size: 3, Faults: true})
	d := newDatabase(t, pandos, v2{t, pandos}, 2)
	d.step("bootstrap", d.bootstrap)
	before := d.reign()
	for i, by := range []time.Duration{2 * time.Minute, day, 50 * year} {
		wrong := pandos.Members()[i]
		wrong.Suffer(server.Faults{Clock: -by})
		d.awaitRefreshed()
		wrong.Kill()
		wrong.Suffer(server.Faults{Clock: by})
		wrong.Start()
		pandos.MoveLeader(wrong)
		d.awaitRefreshed()
		if now := d.reign(); now != before {
			t.Fatalf("a clock that is wrong by %v has turned %+v into %+v", by, before, now)
		}
		wrong.Suffer(server.Faults{})
	}

	pandos.AwaitLeader().Suffer(server.Faults{Clock: -day})
	survivors := d.without(d.leader)
	d.killLeader()
	d.awaitLeader(survivors...)
	d.record("failover")
}

// reign changes if the leader's key was gone for a moment, or a member was promoted.
type reign struct {
	leader   string
	timeline int
	created  uint64
}

func (d *database) reign() reign {
	d.t.Helper()
	d.awaitLeader(d.members...)
	r := reign{leader: d.leader.name, timeline: d.timeline}
	d.await("the leader's key", func() error {
		a, err := d.pandos.Members()[0].Get(leaderKey, "quorum", "true")
		if err == nil {
			r.created = a.Node.CreatedIndex
		}
		return err
	})
	return r
}
