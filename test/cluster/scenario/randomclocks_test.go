//go:build long

package scenario

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/cluster/history"
	"pando/test/harness/cluster/history/clients"
	"pando/test/harness/keys"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// TestRandomClocks sets the clocks of any members, also of all, while clients write keys with TTLs.
// When a quorum's clocks agree again, the cluster's time has to follow them, and a later restart of all
// members must not change a TTL. Each episode is judged by itself.
func TestRandomClocks(t *testing.T) {
	t.Parallel()
	random := seeds.Rand(t)
	c := startFaulty(t, 3, rigFlags...)
	for n := range passes(t) {
		playClocks(observe(t, c, n), random)
	}
}

func playClocks(r *rig, random *rand.Rand) {
	defer r.end()
	members := r.c.Members()
	r.conclude(history.V2)
	r.watch(clients.Watch{Silence: silence})
	r.Work(clients.Load{Clients: 1, Mix: clients.Mix{Put: 1}, Pause: et / 4, TTLs: true, Timeout: 2 * et})
	some := func(n int) (chosen []*cluster.Member) {
		for _, i := range random.Perm(len(members))[:n] {
			chosen = append(chosen, members[i])
		}
		return chosen
	}

	r.setClocks(members, jump(random)) // as after a boot, before NTP has answered
	r.restartAll()
	for range random.IntN(3) {
		timing.Hold(time.Duration(random.Int64N(int64(worst))))
		r.setClocks(some(1+random.IntN(len(members))), jump(random))
		if random.IntN(3) == 0 {
			r.restartAll()
		}
	}

	r.acknowledge(8)
	agreed := []time.Duration{0, jump(random)}[random.IntN(2)]
	r.setClocks(some(len(members)-random.IntN(2)), agreed)
	r.awaitWork(history.Settling + 2*et)
	r.setClocks(members, agreed) // two members that start first cannot tell whose clock is right
	r.restartAll()
	r.awaitWork(history.Overdue + 6*et)
	r.judge()
	r.remove(r.dir)
}

// note logs a step with the history's time.
func (r *rig) note(format string, args ...any) {
	r.t.Helper()
	r.t.Logf("%4.1fs: %s", r.Now().Seconds(), fmt.Sprintf(format, args...))
}

func (r *rig) setClocks(members []*cluster.Member, ahead time.Duration) {
	r.note("the clocks of %v are %v ahead", members, ahead.Round(time.Second))
	for _, m := range members {
		m.Suffer(server.Faults{Clock: ahead})
	}
}

func (r *rig) restartAll() {
	r.note("all members restart")
	r.c.KillAll()
	r.c.StartAll()
}

// awaitWork lets the cluster work for some more time, and then expects it to accept a TTL. Stalls do
// not count as work, so the wait is longer on a busy machine.
func (r *rig) awaitWork(d time.Duration) {
	goal, giveUp := r.Worked()+d, r.Now()+10*cluster.Patience
	for r.Worked() < goal {
		if r.Now() > giveUp {
			r.t.Fatalf("the cluster has worked for only %v of %v", r.Worked(), goal)
		}
		timing.Hold(et / 4)
	}
	r.note("the cluster has worked for %v", goal.Round(et))
	r.c.Await("a write with a TTL", cluster.Patience, func() error {
		a, err := r.c.AwaitLeader().Do(rt, http.MethodPut, keys.Path(ballastDir+"/0"), keys.Form("ttl", "1"))
		if err == nil && !a.OK() {
			return errors.New(a.String())
		}
		return err
	})
}
