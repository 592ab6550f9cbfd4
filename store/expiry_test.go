package store

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
	"time"

	"pando/test/harness/seeds"
)

// expireInSteps does what a leader does, and returns the number of steps.
func expireInSteps(s *Store, now int64) (steps int) {
	for at := int64(0); at != now; steps++ {
		at = s.ExpiryStep(now)
		applyAll(s, Command{Method: MethodSync, Time: at})
	}
	return steps
}

// fillExpiring writes keys that are due one after another, from oldest on.
func fillExpiring(s *Store, dir string, keys int, value string) {
	for i := range keys {
		s.Apply(1, 1, Command{Method: MethodPut, Path: fmt.Sprint(dir, "/", i), Val: value, Expiration: oldest + int64(i)})
	}
	s.Publish(1, 1)
}

// A store with stale entries and tiny steps has the events of one that removes everything at once.
func TestStepsAndStaleEntriesChangeNoEvent(t *testing.T) {
	base := seeds.Of(t)
	for seed := base; seed < base+40; seed++ {
		rng := rand.New(rand.NewPCG(seed, 0))
		atOnce, stepwise := imageStore(5000), imageStore(5000)
		stepwise.due.step = 1 + rng.IntN(3)
		for _, c := range randomCommands(rng, 300, []string{"1", "2", "9"}) {
			if c.Expiration != 0 {
				c.Expiration = oldest + rng.Int64N(12)
			}
			if c.Method == MethodDelete {
				fillExpiring(atOnce, c.Path, 40, "")
				fillExpiring(stepwise, c.Path, 40, "")
			}
			c.Time = oldest + rng.Int64N(12)
			if applyAll(atOnce, c); c.Method == MethodSync {
				expireInSteps(stepwise, c.Time)
			} else {
				applyAll(stepwise, c)
			}
		}
		for stepwise.due.mayBeStale() {
			stepwise.due.sweep(stepwise.appliedRoot(), 1)
		}
		stepwise.Publish(1, 1)
		if visibleState(stepwise) != visibleState(atOnce) || stepwise.due.index.Len() != atOnce.due.index.Len() {
			t.Fatalf("seed %d: the stores differ", seed)
		}
	}
}

func TestExpiryStepsAreBounded(t *testing.T) {
	for _, row := range []struct{ keys, size, steps int }{
		{expiryStep - 1, 1, 1}, {2*expiryStep + 1, 1, 3}, {7, testHistoryBytes / 16, 4},
	} {
		s := boundedStore()
		fillExpiring(s, keysPrefix, row.keys, strings.Repeat("x", row.size))
		if steps := expireInSteps(s, 2*oldest); steps != row.steps || s.View().KeySpace().Nodes != 0 {
			t.Errorf("%+v: %d steps leave %+v", row, steps, s.View().KeySpace())
		}
	}
}

// Directories come and go on both sides of one that stays.
func TestStaleEntriesDoNotPileUp(t *testing.T) {
	s := imageStore(1)
	s.due.step = 1
	fillExpiring(s, "/1/m", 1000, "")
	for i := range 200 {
		dir := fmt.Sprintf("/1/%c%d", "az"[i%2], i)
		fillExpiring(s, dir, 50, "")
		applyAll(s, Command{Method: MethodDelete, Path: dir, Recursive: true})
		if stale := s.due.index.Len() - 1000; stale < 49 || stale > 500 {
			t.Fatalf("%d stale entries after %d deletions", stale, i+1)
		}
	}
}

// BenchmarkManyTTLs is how long one command stops the writers.
func BenchmarkManyTTLs(b *testing.B) {
	for _, method := range []string{MethodSync, MethodDelete} {
		for _, keys := range []int{30_000, 300_000} {
			b.Run(fmt.Sprint(method, "/keys=", keys), func(b *testing.B) {
				for b.Loop() {
					s := imageStore(0)
					fillExpiring(s, "/1/d", keys, "v")
					runtime.GC()
					began := time.Now()
					applyAll(s, Command{Method: method, Path: "/1/d", Recursive: true, Time: s.ExpiryStep(2 * oldest)})
					b.ReportMetric(time.Since(began).Seconds()*1000, "ms/command")
				}
			})
		}
	}
}

func TestLapsedHasAllKeysOfAStep(t *testing.T) {
	s := boundedStore()
	for range 2 {
		fillExpiring(s, keysPrefix, 50, "")
	}
	applyAll(s, Command{Method: MethodSync, Time: 2 * oldest})
	if keys := s.Lapsed(2 * oldest); len(keys) != 50 {
		t.Errorf("%d keys have lapsed, want 50", len(keys))
	}
}
