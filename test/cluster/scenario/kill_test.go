//go:build long

package scenario

import (
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/seeds"
	"pando/test/harness/timing"
)

// timeEnv asks the tests of random faults to repeat themselves for a Go duration, as -faults does.
const timeEnv = "PANDO_TEST_CLUSTER_TIME"

var faultTime = flag.Duration("faults", envDuration(timeEnv), "how long members are killed, paused, cut off and restarted")

func envDuration(name string) time.Duration {
	d, _ := time.ParseDuration(os.Getenv(name))
	return d
}

// passes numbers the passes of a test of random faults. The first pass always runs whole. Further
// passes follow until the time of -faults is up.
func passes(t *testing.T) iter.Seq[int] {
	return func(yield func(int) bool) {
		end := time.Now().Add(*faultTime)
		for n := 0; yield(n); n++ {
			if t.Failed() || !time.Now().Before(end) {
				return
			}
		}
	}
}

// playSufferings plays each suffering once in each pass, in random order and in several rounds.
func playSufferings(t *testing.T, c *cluster.Cluster, random *rand.Rand, play func(*rig, []suffering, *rand.Rand)) {
	order, rounds := slices.Clone(sufferings), 0
	for range passes(t) {
		random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		for round := range slices.Chunk(order, faultsPerRound) {
			play(observe(t, c, rounds), round, random)
			if t.Failed() {
				return
			}
			rounds++
		}
	}
}

const (
	// faultsPerRound bounds the history that is judged at once.
	faultsPerRound = 10
	// calm is the longest time between two faults.
	calm = et
	// odd is a time without a write that is worth a line.
	odd = 3 * et
)

// TestKillPauseRestart gives random members each of the sufferings. Meanwhile clients write, read
// and make transactions, keys expire, watchers follow, and readers ask every member and a proxy. The
// history has to keep all guarantees, and all members must have the same tree. Each round has a directory
// of its own and is judged by itself, so that a run can go on for hours.
func TestKillPauseRestart(t *testing.T) {
	playSufferings(t, startFaulty(t, 3, rigFlags...), seeds.Rand(t), (*rig).playRound)
}

// playRound lets members suffer, and judges the history. Nothing of it stays in memory.
func (r *rig) playRound(round []suffering, random *rand.Rand) {
	t, c := r.t, r.c
	defer r.end()
	defer r.addProxy()()
	r.workV2(c.Members())
	r.acknowledge(50)
	r.recall(random.Uint64())
	var order []string
	for _, s := range round {
		timing.Hold(time.Duration(random.Int64N(int64(calm))))
		began := r.Now()
		r.suffer(s, random)
		order = append(order, fmt.Sprintf("%s [%.1f, %.1f]", s.name, began.Seconds(), r.Now().Seconds()))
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
