//go:build long

package lives

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"pando/test/harness/need"
	"pando/test/harness/seeds"
)

// plainSeeds run unless a variable asks for others. TestSeedsCover says what they are chosen for.
var plainSeeds = []uint64{992, 3101, 3469, 17163}

// mixedSeeds are two short lives in which etcd and Pando are members together.
var mixedSeeds = []uint64{firstMixedSeed + 7660, firstMixedSeed + 27575}

// managedSeed is a cluster that is made with --init and --join.
const managedSeed = firstManagedSeed + 3038

// machineSeeds are a self-managed life on hosts that change, and a plain one that loses disks.
var machineSeeds = []uint64{firstMachineSeed + 4280, firstMachineSeed + 10}

// harmlessSeeds run last.
var harmlessSeeds = []uint64{
	firstHarmlessSeed + 6078, firstHarmlessSeed + 16473,
	firstHarmlessSeed + 10689, firstHarmlessSeed + 27678,
}

// ciSeeds add one life each in which members join, are repaired, are restored from a bucket, and are recovered.
var ciSeeds = slices.Concat(plainSeeds, []uint64{managedSeed, firstRepairSeed + 1, firstBucketSeed, firstRecoverySeed + 1})

// fullSeeds run only with the build tag full, which also adds one fresh seed.
var fullSeeds = slices.Concat(mixedSeeds, machineSeeds, []uint64{firstBucketSeed + 1, firstRecoverySeed}, harmlessSeeds)

// TestLives runs the seeds above, or PANDO_LIVES_SEED. With PANDO_LIVES_TIME it runs lives until the
// time is up or one fails: the seeds from PANDO_LIVES_SEED on, or else random ones of each kind in turn.
func TestLives(t *testing.T) {
	kinds := []uint64{
		firstRecoverySeed, firstBucketSeed, firstHarmlessSeed, firstRepairSeed, firstMachineSeed, firstManagedSeed, firstMixedSeed, 0,
	}
	random := seeds.Rand(t)
	next := func(i int) uint64 { return kinds[i%len(kinds)] + uint64(random.Uint32()) }
	chosen := ciSeeds
	if need.IsFull() {
		fresh := next(random.IntN(len(kinds)))
		chosen = slices.Concat(ciSeeds, fullSeeds, []uint64{fresh})
	}
	if text := os.Getenv("PANDO_LIVES_SEED"); text != "" {
		seed, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			t.Fatalf("PANDO_LIVES_SEED: %v", err)
		}
		chosen, next = []uint64{seed}, func(i int) uint64 { return seed + uint64(i) }
	}
	text := os.Getenv("PANDO_LIVES_TIME")
	if text == "" {
		for _, seed := range chosen {
			runSeed(t, seed)
		}
		return
	}
	duration, err := time.ParseDuration(text)
	if err != nil {
		t.Fatalf("PANDO_LIVES_TIME: %v", err)
	}
	for i, end := 0, time.Now().Add(duration); time.Now().Before(end) && !t.Failed(); i++ {
		runSeed(t, next(i))
	}
}

func runSeed(t *testing.T, seed uint64) {
	t.Run(fmt.Sprint(seed), func(t *testing.T) {
		t.Logf("make test-lives PANDO_LIVES_SEED=%d", seed)
		live(t, planOf(seed))
	})
}

// TestSeedsCover fails when a change of the tables of steps calls for other seeds.
func TestSeedsCover(t *testing.T) {
	for _, kind := range []struct {
		seeds    []uint64
		steps    []string
		patterns []string // for plan.String
	}{
		{plainSeeds, namesOf(steps), situations()},
		{mixedSeeds, mixedEssentials, nil},
		{[]uint64{managedSeed}, managedEssentials, nil},
		{machineSeeds, namesOf(hostSteps, founderSteps), nil},
		{harmlessSeeds, namesOf(harmlessSteps), []string{
			"size 1", "size 2", "size 3", "hosts, repair true", "hosts, repair false",
			"self-managed, repair true", "self-managed, repair false",
		}},
	} {
		var stories string
		for _, seed := range kind.seeds {
			stories += planOf(seed).String() + "\n"
		}
		for _, name := range kind.steps {
			kind.patterns = append(kind.patterns, " "+regexp.QuoteMeta(name)+";")
		}
		for _, pattern := range kind.patterns {
			if !regexp.MustCompile("(?m)" + pattern).MatchString(stories) {
				t.Errorf("no life of the seeds %v matches %q:\n%s", kind.seeds, pattern, stories)
			}
		}
	}
}

func namesOf(tables ...[]step) (all []string) {
	for _, s := range slices.Concat(tables...) {
		all = append(all, s.name)
	}
	return all
}

var managedEssentials = []string{
	"join", "lose a disk", "replace a dead voter", "renew certificates", "switch the share", "kill all",
	"restore with a new CA", "restore with the old CA",
}

var mixedEssentials = []string{
	"exchange one", "add a learner", "promote", "hand over", "split", "rush", "raise an alarm",
	"catch up from the other program", "all there and back", "finish",
}

// situations are every beginning of a life, and the sequences in which data has been lost.
func situations() []string {
	const harmless = `((write|compact|expire|replace the lease|lag|add a learner|promote); )*`
	return []string{
		`^` + regexp.QuoteMeta(string(release)), `^this version`,
		// The new member gets the log from its first entry on.
		`^etcd, size \d, snapshots false: ` + harmless + `take over; add a`,
		// Pando replays etcd's promotion.
		`^etcd, size \d, snapshots false: ` + harmless + `promote; ` + harmless + `take over`,
		// A member needs a snapshot before it has said that it is a Pando.
		`^etcd, size \d, snapshots true: ` + harmless + `take over with one behind`,
		`^etcd[^:]*: ` + harmless + `lag`,
		// etcd cannot replay the writes to a share.
		`^this version[^:]*: ` + harmless + `switch the share; go back to etcd; .*take over`,
	}
}
