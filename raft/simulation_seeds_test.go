package raft

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/cryptotest"

	"pando/test/harness/need"
)

// simulate carries out a seed. A trace takes time, so only the second run of a failure has one.
func simulate(t *testing.T, seed uint64, traced bool) (s *simulation) {
	cryptotest.SetGlobalRandom(t, seed)
	rng := rand.New(rand.NewPCG(seed, 0))
	plan := newPlan(rng)
	plan.callers = seed%2 == 0
	s = mixOf(seed).build(rng, plan)
	s.trace.off = !traced
	defer func() {
		if r := recover(); r != nil {
			s.check.fail("panic: %v\n%s", r, debug.Stack())
		}
	}()
	s.run()
	if s.check.violation != "" && s.repairs != nil && s.repairs.forfeited {
		s.trace.add(nil, "a loss is excused: %s", s.check.violation)
		s.check.violation = ""
		s.tally[excused+"a rolled-back member did not hear the others in time"]++
	}
	return s
}

func mixOf(seed uint64) mix { return mixes[seed%uint64(len(mixes))] }

var onlyMix = flag.String("mix", "", "TestSimulation skips the seeds of all other mixes")

// seedsFrom returns the first so many seeds that -mix allows.
func seedsFrom(t *testing.T, first, count uint64) (seeds []uint64) {
	allowed := func(m mix) bool { return *onlyMix == "" || m.name == *onlyMix }
	if !slices.ContainsFunc(mixes, allowed) {
		t.Fatalf("there is no mix %q", *onlyMix)
	}
	for seed := first; uint64(len(seeds)) < count; seed++ {
		if allowed(mixOf(seed)) {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

func TestSimulation(t *testing.T) {
	first, seeds := fromEnvironment(t, "PANDO_SIMULATION_SEED", 1), fromEnvironment(t, "PANDO_SIMULATION_SEEDS", 66)
	t.Logf("%d seeds from %d on", seeds, first)
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // the heap is small, and collecting it often costs a fifth
	times, inSeeds := map[string]int{}, map[string]int{}
	ran, excuses := 0, 0 // -run may choose some of the seeds
	for _, seed := range seedsFrom(t, first, seeds) {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			ran++
			for rule, n := range checkSeed(t, seed) {
				times[rule] += n
				inSeeds[rule]++
				if strings.HasPrefix(rule, excused) {
					excuses++
				}
			}
		})
	}
	for _, rule := range slices.Sorted(maps.Keys(times)) {
		t.Logf("%9d times in %5d seeds: %s", times[rule], inSeeds[rule], rule)
	}
	if t.Failed() {
		return
	}
	if 100*excuses > maxExcusedPercent*max(ran, seedsForEveryRule) {
		t.Errorf("%d of %d seeds end with an excuse, which is more than %d %%", excuses, ran, maxExcusedPercent)
	}
	documented := documentedRules(t)
	for rule := range times {
		if !strings.HasPrefix(rule, excused) && !slices.Contains(documented, rule) {
			t.Errorf("docs/dev/raft.md has no entry for the rule %q", rule)
		}
	}
	if ran < seedsForEveryRule || *onlyMix != "" {
		return
	}
	for _, rule := range documented {
		if times[rule] == 0 {
			t.Errorf("the rule %q has never fired", rule)
		}
	}
}

// seedsForEveryRule is the size of CI's run.
const seedsForEveryRule = 1000

// excused begins the name of an accepted bad end in the tally. A seed has one at most.
const excused = "excused: "

// maxExcusedPercent bounds those seeds. A run that is shorter than CI's may have as many as that one,
// because its share is a matter of chance.
const maxExcusedPercent = 3

// documentedRules returns the bold names of the rules in docs/dev/raft.md.
func documentedRules(t *testing.T) (rules []string) {
	page, err := os.ReadFile("../docs/dev/raft.md")
	must(t, err)
	for _, name := range regexp.MustCompile(`(?m)(?:^[-|] |, )\*\*(.+?)\*\*`).FindAllStringSubmatch(string(page), -1) {
		rules = append(rules, name[1])
	}
	return rules
}

// checkSeed runs a seed, and returns how often each rule has fired.
func checkSeed(t *testing.T, seed uint64) map[string]int {
	file := os.Getenv("PANDO_SIMULATION_TRACE")
	s := simulate(t, seed, file != "")
	if s.check.violation != "" {
		t.Errorf("%s: %s\nThe last that happened:\n%s\n"+
			"Only this: PANDO_SIMULATION_SEED=%d PANDO_SIMULATION_SEEDS=1 go test -run 'TestSimulation$' ./raft "+
			"(PANDO_SIMULATION_TRACE=file for all of it)",
			mixOf(seed).name, s.check.violation, simulate(t, seed, true).trace.tail(60), seed)
	}
	if file != "" {
		must(t, os.WriteFile(file, s.trace.text.Bytes(), 0o600))
	}
	return s.tally
}

func fromEnvironment(t *testing.T, name string, unset uint64) uint64 {
	text := os.Getenv(name)
	if text == "" {
		return unset
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// The same seed is the same run.
func TestSimulationIsDeterministic(t *testing.T) {
	need.NoRaceDetector(t)
	for _, seed := range []uint64{1, 3, 5, 8, 21} {
		one, two := simulate(t, seed, true), simulate(t, seed, true)
		if one.trace.text.String() != two.trace.text.String() {
			a, b := one.trace.text.Bytes(), two.trace.text.Bytes()
			n := 0
			for n < min(len(a), len(b)) && a[n] == b[n] {
				n++
			}
			t.Fatalf("seed %d: two runs part after %d bytes:\n%s\nand\n%s", seed, n, a[max(0, n-200):min(len(a), n+200)], b[max(0, n-200):min(len(b), n+200)])
		}
	}
}
