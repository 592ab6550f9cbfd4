//go:build long

package lives

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"pando/internal/wait"
	"pando/test/harness/seeds"
)

// The law of a share's end: after any kill, timeout, race or replay, the directory is still shared, or
// no key has lost its expiry and no lock has two holders.

// TestEndsOfShares is a life of little else, because other lives seldom end a share.
func TestEndsOfShares(t *testing.T) {
	live(t, plan{
		seed: seeds.Of(t), begin: stage{program: current, voters: 3},
		steps: slices.Concat(slices.Repeat(named("switch the share"), 8), named("kill all")),
	})
}

// endShare tries to end the share beside a lock, and then in a race with a lock. At last it ends the
// share. The writer of the directory must not run.
func (l *life) endShare() {
	e := ending{life: l, writer: l.writers[slices.Index(directories, dirBoth)], dir: l.model.dirs[dirBoth], dropped: apis}
	e.target = "/v2/shares" + dirBoth
	if l.hasEarlierRelease() { // which has no guard, and would grant leases of its own
		e.removeExpiries()
		e.finish()
		return
	}
	if keep := pick(l.random, apis); l.coin() {
		e.target, e.dropped = fmt.Sprintf("%s?keep=%v", e.target, keep), []api{otherAPI(keep)}
	}
	through := pick(l.random, e.dropped)
	l.note("DELETE %s, with locks in %v", e.target, through)
	if !e.tryBesideLock(through) {
		return
	}
	e.removeExpiries()
	e.race(through)
	if !e.dir.shared {
		return
	}
	e.removeExpiries()
	e.finish()
	if e.dir.shared {
		l.t.Fatal("the end is refused, although no key would lose its expiry")
	}
}

func (l *life) hasEarlierRelease() bool {
	return slices.ContainsFunc(l.members, func(m *member) bool { return m.program != current })
}

// ending is one run of endShare.
type ending struct {
	*life
	writer  *writer
	dir     *directory
	target  string
	dropped []api // a key that expires through one of these APIs has to prevent the end
}

// newLock returns a key that does not exist yet, and the entry of its holder.
func (e *ending) newLock() (key string, held entry) {
	e.writer.serial++
	return fmt.Sprint(dirBoth, "/lock", e.writer.serial), entry{value: "holder", timed: true}
}

func (e *ending) write(a api, key string, to entry) {
	written, err := e.writer.write(a, key, e.dir.keys[a][key], to)
	if err != nil {
		e.t.Fatalf("%v key %s: %v", a, key, err)
	}
	e.dir.write(a, key, written)
}

// tryBesideLock expects a refusal, and reports whether the lock was the reason.
func (e *ending) tryBesideLock(through api) bool {
	key, held := e.newLock()
	e.write(through, key, held)
	refusal := e.askToEnd()
	if refusal == nil {
		e.t.Fatalf("the share has ended, although %s expires through %v", key, through)
	}
	e.ask("a rival to find "+key+" taken", func(m *member) error {
		_, err := m.swap(otherAPI(through), key, 0, entry{value: "rival", timed: true})
		if err == nil {
			e.t.Fatalf("%s has two holders", key)
		}
		return ignore(err, errChanged)
	})
	return errors.Is(refusal, errPrecondition)
}

// removeExpiries writes the keys again that would prevent the end. A replay of the refusal then
// finds no lease on them.
func (e *ending) removeExpiries() {
	for _, a := range e.dropped {
		for _, key := range names(e.dir.keys[a]) {
			if old := e.dir.keys[a][key]; old.timed {
				e.write(a, key, entry{value: old.value + "-kept"})
			}
		}
	}
}

// race takes a lock while a request for the end is under way. The client may give that request up, and
// its member may be killed. If the share ends, the model has no copy of the lock, so the check finds any.
func (e *ending) race(through api) {
	key, held := e.newLock()
	moment := func() time.Duration { return time.Duration(e.random.Int64N(int64(2 * pace))) }
	timeout, lead := attempt, pick(e.random, []time.Duration{moment(), attempt}) // lead is the end's head start
	if e.random.IntN(3) == 0 {
		timeout = moment()
	}
	ctx, cancel := context.WithTimeout(e.ctx, timeout)
	taken := make(chan error, 1)
	e.goroutines.Go(func() {
		wait.Sleep(ctx, lead)
		var err error
		held, err = e.writer.write(through, key, entry{}, held)
		taken <- err
	})
	m := pick(e.random, *e.targets.Load())
	_, err := m.requestIn(ctx, e.model.rootPassword(v2), http.MethodDelete, e.target, "")
	cancel()
	e.note("in the race: %v", err)
	if e.mayCrash() && e.coin() {
		e.note("kill %s", m.Name)
		e.crash(m)
	}
	if err := <-taken; err != nil {
		e.t.Fatalf("taking %s: %v", key, err)
	}
	e.finish()
	e.dir.write(through, key, held)
}

// mayCrash is false while another step keeps a member down, and in lives that have no plain kills.
func (e *ending) mayCrash() bool {
	return !e.stage.harmless && !e.stage.hosts && !slices.ContainsFunc(e.members, func(m *member) bool { return !m.up })
}

// finish asks for the end, and brings the model up to date.
func (e *ending) finish() {
	refusal := e.askToEnd()
	e.note("the share ends: %t", refusal == nil)
	e.dir.shared = refusal != nil
	if !e.dir.shared && len(e.dropped) == 1 {
		clear(e.dir.keys[e.dropped[0]])
	}
}

// askToEnd repeats the request until the share has ended, or returns why it stays.
func (e *ending) askToEnd() (refusal error) {
	e.ask("to end the share", func(m *member) error {
		_, err := m.request(http.MethodDelete, e.target, "")
		opensCopy := refused(err) && e.model.protected[v2] != e.model.protected[v3]
		awaitsUpgrade := errors.Is(err, errUnavailable) && m.program == current && e.hasEarlierRelease()
		if opensCopy || awaitsUpgrade || errors.Is(err, errPrecondition) {
			refusal = err
			return nil
		}
		return ignore(err, errNotFound)
	})
	return refusal
}
