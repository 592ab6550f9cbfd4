//go:build long

package scenario

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/seeds"
	"pando/test/harness/timing"
)

// timeEnv is how long the tests of random faults go on, as a Go duration; -faults says the same. Each has a time of its own otherwise.
const timeEnv = "PANDO_TEST_CLUSTER_TIME"

var faultTime = flag.Duration("faults", envDuration(timeEnv), "how long members are killed, paused, cut off and restarted")

func envDuration(name string) time.Duration {
	d, _ := time.ParseDuration(os.Getenv(name))
	return d
}

// faultsFor is how long members suffer: as long as was asked for, or for the test's own time.
func faultsFor(own time.Duration) time.Duration { return cmp.Or(*faultTime, own) }

const (
	// round is how long one history becomes before it is judged.
	round = time.Minute
	// calm is the longest time between two faults.
	calm = et
	// odd is a time without a write that is worth a line.
	odd = 3 * et
)

// TestKillPauseRestart gives random members random faults (see sufferings). Meanwhile clients write, read
// and make transactions, keys expire, watchers follow, and readers ask every member and a proxy. The
// history has to keep all guarantees, and all members must have the same tree. Each round has a directory
// of its own and is judged by itself, so that a run can go on for hours.
func TestKillPauseRestart(t *testing.T) {
	faults := faultsFor(40 * time.Second)
	t.Logf("faults: %v", faults)
	random := seeds.Rand(t)
	c := startFaulty(t, 3, rigFlags...)
	end := time.Now().Add(faults)
	for n := 0; time.Now().Before(end) && !t.Failed(); n++ {
		observe(t, c, n).playRound(min(round, time.Until(end)), random)
	}
}

// playRound lets members suffer for a time and judges the history. Nothing of it stays in memory.
func (r *rig) playRound(d time.Duration, random *rand.Rand) {
	t, c := r.t, r.c
	defer r.end()
	defer r.addProxy()()
	r.workV2(c.Members())
	r.acknowledge(50)
	r.recall(random.Uint64())
	var order []string
	for until := time.Now().Add(d); time.Now().Before(until); {
		timing.Hold(time.Duration(random.Int64N(int64(calm))))
		began := r.Now()
		name := r.suffer(random)
		order = append(order, fmt.Sprintf("%s [%.1f, %.1f]", name, began.Seconds(), r.Now().Seconds()))
		if lull := r.Lull(); lull > odd {
			t.Logf("%v without a write up to %.1f: %s", lull, r.Now().Seconds(), strings.Join(order[max(0, len(order)-4):], ", "))
		}
	}
	r.acknowledge(50)
	r.awaitTransactions()
	t.Log(strings.Join(order, ", "))
	r.judge()
	c.Settle().CheckStatus(nil)
	c.SameTree()
	r.sameTag()
	r.remove(r.dir)
}

// longHistory has members keep more events than watchers can miss while their member is away, and one that was replaced
// than were told in a round.
var longHistory = []string{"--event-history", "20000"}

// rigFlags add a route for the rig's readers, and make passwords cheap.
var rigFlags = append([]string{"--self", "--bcrypt-cost", "4"}, longHistory...)

// startFaulty starts Pandos whose disks and clocks can be given faults.
func startFaulty(t *testing.T, size int, args ...string) *cluster.Cluster {
	t.Helper()
	return cluster.Start(t, cluster.Options{Size: size, Faults: true, Insist: true, Args: args})
}
