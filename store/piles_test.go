package store

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/seeds"
)

// twinStores get the same commands. One removes TTL entries at once, and the other defers nearly all
// of that work.
type twinStores struct {
	*rand.Rand
	t                *testing.T
	atOnce, stepwise *Store
}

func (s twinStores) dir() string { return fmt.Sprint("/1/", s.IntN(10)) }
func (s twinStores) key() string { return fmt.Sprint(s.dir(), "/", s.IntN(40)) }

func (s twinStores) both(do func(*Store)) {
	do(s.atOnce)
	do(s.stepwise)
}

func (s twinStores) apply(c Command) { s.both(func(one *Store) { applyAll(one, c) }) }

func (s twinStores) removal() Command {
	return Command{Method: MethodDelete, Path: s.dir(), Recursive: true}
}

// act does something at random, and returns its name.
func (s twinStores) act() string {
	soon := oldest + s.Int64N(15)
	switch s.IntN(16) {
	case 0:
		applyAll(s.atOnce, Command{Method: MethodSync, Time: soon})
		expireInSteps(s.stepwise, soon)
		return "expiry"
	case 1:
		s.both(func(one *Store) { mustRestore(s.t, one, imageOf(s.t, one.Image())) })
		return "snapshot"
	case 2, 3:
		commands := []Command{s.removal(), {Method: MethodPut, Path: s.key(), Expiration: soon}, s.removal()}
		keep := s.IntN(2) == 0
		s.both(func(one *Store) { applyAtomically(one, commands, keep) })
		return "transaction"
	case 4:
		s.apply(Command{Method: MethodPut, Path: s.dir(), Dir: true, PrevExist: new(true), Expiration: soon})
		return "TTL of a directory"
	case 5, 6, 7, 8:
		s.apply(Command{Method: MethodPut, Path: s.key(), Expiration: s.Int64N(2) * soon})
		return "write"
	}
	s.apply(s.removal())
	return "removal"
}

func applyAtomically(s *Store, commands []Command, keep bool) {
	s.Atomically(func() bool {
		for _, c := range commands {
			if s.Apply(1, 1, c).Err != nil {
				return false
			}
		}
		return keep
	})
	applyAll(s)
}

// checkSchedule fails if no sweep would find a stale entry, or if a key has lost its entry.
func (s twinStores) checkSchedule(after string) {
	d, valid := &s.stepwise.due, 0
	for path, expiration := range d.index.ByTime() {
		in := func(r pathRange) bool { return r.from <= path && path < r.to }
		if scheduled(s.stepwise.appliedRoot(), path, expiration) != nil {
			valid++
		} else if !in(d.sweeping) && !in(d.waiting) {
			s.t.Fatalf("%s: the stale entry %s is in neither %q nor %q", after, path, d.sweeping, d.waiting)
		}
	}
	if want := s.atOnce.due.index.Len(); valid != want {
		s.t.Fatalf("%s: %d valid entries, want %d", after, valid, want)
	}
}

// Each kind of command has to meet a sweep under way, with further directories waiting for theirs.
func TestDeferredSweepsChangeNoEvent(t *testing.T) {
	need.NoRaceDetector(t)
	random, onAPile := seeds.Rand(t), map[string]int{}
	for range 80 {
		s := twinStores{random, t, imageStore(100), imageStore(100)}
		s.stepwise.due.step = 1 + s.IntN(3)
		for i := range 10 {
			keys := 10 + s.IntN(30)
			s.both(func(one *Store) { fillExpiring(one, fmt.Sprint("/1/", i), keys, "") })
		}
		due := &s.stepwise.due
		for range 20 {
			piled := !due.sweeping.empty() && !due.waiting.empty()
			action := s.act()
			s.checkSchedule(action)
			if piled {
				onAPile[action]++
			}
		}
		for due.mayBeStale() {
			due.sweep(s.stepwise.appliedRoot(), 1)
		}
		s.checkSchedule("the last sweep")
		applyAll(s.stepwise)
		if got, want := visibleState(s.stepwise), visibleState(s.atOnce); got != want {
			t.Fatalf("got\n%s\nwant\n%s", got, want)
		}
	}
	for _, action := range []string{"expiry", "snapshot", "transaction", "TTL of a directory", "write", "removal"} {
		if onAPile[action] < 3 {
			t.Errorf("%s has seldom met piled-up work: %v", action, onAPile)
		}
	}
}
