//go:build long

package lives

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// pace is the time between two attempts of a writer. It leaves the processors to the servers.
	pace = 10 * time.Millisecond
	// fullDirectory is the number of keys at which a writer creates no more.
	fullDirectory = 24
)

// writer makes random writes to one directory, each at a random member. Every write is conditional
// on the key's version, so it can be repeated until its outcome is known. It also fails at a member
// whose index or revision has drifted.
type writer struct {
	life *life
	path string
	apis []api

	// These belong to the writer's goroutine while it runs.
	random *rand.Rand
	serial int
	// checked are the keys as of the last check. Only they are deleted: a repeated request that
	// creates a newer key may still be held in the network, and would bring it back.
	checked []string
	trail   []*directory // unless nil, the directory is appended after each write

	wanted, running atomic.Bool
	written         atomic.Int64
	lastError       atomic.Value // a string: why the latest attempt failed
}

// startWriters starts the writers of the directories, or all of them, unless they run.
func (l *life) startWriters(paths ...string) {
	for _, w := range l.writers {
		if (paths == nil || slices.Contains(paths, w.path)) && !w.wanted.Swap(true) {
			w.running.Store(true)
			l.goroutines.Go(w.run)
		}
	}
	l.startCompany()
	l.observers.work()
}

// stopWriters returns when every writer has settled its last write, which takes a quorum.
func (l *life) stopWriters() {
	l.observers.rest()
	for _, w := range l.writers {
		w.wanted.Store(false)
	}
	for _, w := range l.writers {
		w.await(func() bool { return !w.running.Load() })
	}
	l.company.stop()
}

// awaitWrites waits until every running writer has made n more writes.
func (l *life) awaitWrites(n int64) {
	goals := map[*writer]int64{}
	for _, w := range l.writers {
		goals[w] = w.written.Load() + n
	}
	for w, goal := range goals {
		for at := w.written.Load(); at < goal && w.wanted.Load(); at = w.written.Load() {
			w.await(func() bool { return w.written.Load() > at })
		}
	}
}

func (w *writer) await(done func() bool) {
	w.life.await("a write to "+w.path, func() error {
		if done() {
			return nil
		}
		return fmt.Errorf("the last error was: %v", w.lastError.Load())
	})
}

func (w *writer) run() {
	defer w.running.Store(false)
	d := w.life.model.dirs[w.path]
	for w.wanted.Load() {
		change := w.changeOne
		if w.life.transacts && slices.Contains(w.apis, v2) && w.random.IntN(3) == 0 {
			change = w.transact
		}
		if err := change(d); err != nil {
			w.life.abort(fmt.Errorf("writing to %s: %w", w.path, err))
			return
		}
		if w.trail != nil {
			w.trail = append(w.trail, d.clone())
		}
		w.written.Add(1)
	}
}

func (w *writer) changeOne(d *directory) error {
	a, key, to := w.choose(d)
	written, err := w.write(a, key, d.keys[a][key], to)
	if err != nil {
		return fmt.Errorf("%v key %s: %w", a, key, err)
	}
	d.write(a, key, written)
	return nil
}

// choose decides to create, change or delete a key.
func (w *writer) choose(d *directory) (a api, key string, to entry) {
	a = pick(w.random, w.apis)
	w.serial++
	to = entry{value: fmt.Sprintf("%v-%d", a, w.serial), timed: w.random.IntN(4) == 0}
	if w.random.IntN(fullDirectory) >= len(d.keys[a]) {
		return a, fmt.Sprintf("%s/d%d/k%d", w.path, w.serial%3, w.serial), to
	}
	// The first keys are chosen rarely, so that some survive many steps unchanged.
	all := names(d.keys[a])
	key = all[max(w.random.IntN(len(all)), w.random.IntN(len(all)))]
	if w.random.IntN(6) == 0 && slices.Contains(w.checked, key) {
		to = entry{}
	}
	return a, key, to
}

// write changes a key from one entry to another, and returns that with its version.
func (w *writer) write(a api, key string, from, to entry) (_ entry, err error) {
	if from.value != "" && from.version == 0 {
		if from, err = w.expect(a, key, from); err != nil {
			return entry{}, err
		}
	}
	attempts := 0
	var refusal error
	err = w.insist(func(m *member) (err error) {
		attempts++
		if to.version, err = m.swap(a, key, from.version, to); errors.Is(err, errChanged) {
			refusal = fmt.Errorf("%s does not have %v: %w", m.Name, from, err)
			return nil
		}
		return err
	})
	if refusal != nil && attempts > 1 { // an attempt without an answer must have succeeded
		to.version = 0
		return w.expect(a, key, to)
	}
	return to, errors.Join(err, refusal)
}

// expect reads a key to learn its version.
func (w *writer) expect(a api, key string, want entry) (got entry, err error) {
	var name string
	err = w.insist(func(m *member) error {
		found, err := m.list(a, w.path)
		got, name = found.keys[key], m.Name
		return err
	})
	if err == nil && !want.matches(got) {
		err = fmt.Errorf("at %s it is %v, want %v", name, got, want)
	}
	return got, err
}

// insist tries random members until one answers or the life ends.
func (w *writer) insist(try func(*member) error) error {
	for {
		select {
		case <-time.After(pace):
		case <-w.life.ctx.Done():
			return w.life.ctx.Err()
		}
		m := pick(w.random, *w.life.targets.Load())
		err := try(m)
		if err == nil {
			return nil
		}
		w.lastError.Store(fmt.Sprintf("%s: %v", m.Name, err))
	}
}
