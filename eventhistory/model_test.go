package eventhistory

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/seeds"
)

// model is what the keys API promises, in the plainest words: a list of all changes, and for each watcher the list of
// events that are for it and that it has not taken.
type model struct {
	*bench
	rng      *rand.Rand
	capacity int
	changes  []Change // by index-1
	published,
	notified uint64
	oldest  uint64
	watches []*modelWatch
	stopped bool
}

type modelWatch struct {
	*Watcher
	todo []*Event
	// next is the first index that it may still have to look at.
	next uint64
	// parked says that it had seen everything once and that it never had two events to take since then.
	parked bool
	// passed is the latest beginning of an earlier window: one that is installed later may reach further back.
	passed uint64
}

// modelValue bounds the length of values.
const modelValue = 5000

var modelPaths = []string{"/", "/a", "/a/b", "/a/b/c", "/a/_h", "/a/_h/x", "/ab", "/a/b/d", "/e", longPath, longPath + "/x"}

var longPath = "/e/" + strings.Repeat("l", maxHashed)

func TestModel(t *testing.T) {
	base := seeds.Of(t)
	for seed := base; seed < base+400; seed++ {
		if !t.Run("", func(t *testing.T) { runModel(t, seed) }) {
			t.Fatalf("seed %d", seed)
		}
	}
}

func runModel(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))
	capacity := 1 + rng.IntN(12)
	m := &model{bench: newBench(t, capacity), rng: rng, capacity: capacity, oldest: 1}
	m.hub.window.block = 1 << rng.IntN(4)
	m.hub.searchLimit = 1 + rng.IntN(2*capacity)
	if rng.IntN(2) == 0 {
		m.hub.SetMaxBytes(rng.Int64N(4 * modelValue))
	}
	for range 300 {
		switch n := rng.IntN(100); {
		case n < 35:
			m.publish(1 + rng.IntN(3))
		case n < 55:
			m.notify()
		case n < 70:
			m.watch()
		case n < 94:
			m.next()
		case n < 95:
			m.hub.SetMaxBytes(rng.Int64N(8 * modelValue))
			m.followBytes()
		case n < 98:
			m.close()
		case n < 99:
			m.restore()
		case rng.IntN(10) == 0:
			m.hub.Stop()
			m.stopped = true
		}
		m.checkBytes()
		if t.Failed() {
			return
		}
	}
	for len(m.watches) > 0 {
		m.close()
	}
	checkEmpty(t, m.hub)
}

// change makes a random change that the hub does not know of yet.
func (m *model) change() Change {
	key := modelPaths[1+m.rng.IntN(len(modelPaths)-1)]
	var c Change
	switch prev := m.store.nodes[key]; {
	case prev != nil && m.rng.IntN(3) == 0:
		c = m.store.remove([]string{"delete", "expire"}[m.rng.IntN(2)], key)
	case prev != nil && !prev.Dir && m.rng.IntN(4) == 0:
		c = m.store.refresh(key)
	default:
		c = m.store.put(key, prev != nil && prev.Dir || prev == nil && m.rng.IntN(2) == 0)
	}
	if c.Event.Node.Value != nil && m.rng.IntN(4) == 0 {
		*c.Event.Node.Value = strings.Repeat("v", m.rng.IntN(modelValue))
	}
	m.changes = append(m.changes, c)
	return c
}

func (m *model) publish(n int) {
	var batch []Change
	for range n {
		batch = append(batch, m.change())
	}
	m.hub.Publish(batch, nil)
	m.reach(batch)
	m.followBytes()
}

// followBytes accepts that the window begins later, if the event before it cannot have fitted. The
// model does not know which watched paths a removal is charged for, so it assumes all.
func (m *model) followBytes() {
	oldest, _ := m.hub.Span()
	if oldest == m.oldest {
		return
	}
	var bytes int64
	for _, c := range m.changes[max(oldest, 2)-2:] {
		if c.Removed == nil {
			bytes += c.Event.Memory()
		} else {
			bytes += newSlot(c.Event, modelPaths).bytes
		}
	}
	if oldest < m.oldest || oldest > m.published || bytes <= m.hub.maxBytes.Load() {
		m.t.Errorf("the window begins at %d, not %d; one more event makes %d bytes", oldest, m.oldest, bytes)
	}
	m.oldest = oldest
}

// checkBytes checks the bound against all events that the hub refers to.
func (m *model) checkBytes() {
	var events, bytes int64
	for _, s := range slices.Concat(m.hub.window.slots, m.hub.overflow.slots) {
		if s.event != nil {
			events++
			bytes += int64(s.event.Size())
			if prev := s.event.PrevNode; prev != nil {
				bytes -= int64(len(prev.Key)) // both nodes share the key
			}
		}
	}
	if w := &m.hub.window; len(w.filters) > 1 && w.filterStart(w.oldest) == w.filterStart(w.last) {
		m.t.Errorf("%d filters for %d events", len(w.filters), w.len())
	}
	if events > 1 && bytes > m.hub.maxBytes.Load() {
		m.t.Errorf("%d events have %d bytes, above %d", events, bytes, m.hub.maxBytes.Load())
	}
}

func (m *model) notify() {
	m.hub.Notify()
	m.notified = m.published
}

// restore installs a snapshot that is ahead, with as much history as the dice give.
func (m *model) restore() {
	for range m.rng.IntN(2 * m.capacity) {
		if c := m.change(); c.Removed != nil {
			m.changes[len(m.changes)-1].Removed = everything{}
		}
	}
	history := m.changes[len(m.changes)-m.rng.IntN(len(m.changes)+1):]
	var events []*Event
	for _, c := range history {
		events = append(events, c.Event)
	}
	front := m.rng.IntN(len(events) + 1) // of etcd's ring
	ring := slices.Concat(events[front:], events[:front])
	collected := m.hub.Collect(slices.Values(ring))
	oldest, seen := m.hub.Span() // the window may have given way to them
	m.hub.Restore(collected, m.store.index, nil)
	m.reach(m.changes[seen:])
	m.oldest = m.published + 1 - uint64(min(m.capacity, len(events)))
	m.followBytes()
	for _, w := range m.watches {
		answered := !w.stream && len(w.todo) > 0 && w.todo[0].Index() <= seen
		w.parked = w.parked && (answered || max(w.next, seen+1) >= m.oldest) // the others may be cut
		w.passed = max(w.passed, oldest)
	}
}

// reach tells every watcher of changes, by the live rules.
func (m *model) reach(batch []Change) {
	for _, c := range batch {
		for _, w := range m.watches {
			w.offer(c, liveRules)
			w.parked = w.parked && len(w.todo) < 2
		}
	}
	m.published += uint64(len(batch))
	if m.published+1 > uint64(m.capacity) {
		m.oldest = max(m.oldest, m.published+1-uint64(m.capacity))
	}
}

func (w *modelWatch) offer(c Change, rules func(Change, *place) bool) {
	full, wanted := !w.stream && len(w.todo) > 0, false
	w.each(func(p *place) { wanted = wanted || rules(c, p) })
	if !full && c.Event.Index() >= w.next && !c.Event.Refresh && wanted {
		w.todo = append(w.todo, c.Event)
	}
}

// liveRules is section 15.2, pastRules 15.3, by the letter.
func liveRules(c Change, w *place) bool {
	key := c.Event.Node.Key
	return key == w.path ||
		w.recursive && below(key, w.path) && (w.hidden || !hiddenBelow(key, w.path)) ||
		c.Removed != nil && below(w.path, key) && existed(c.Removed, key, w.path)
}

func pastRules(c Change, w *place) bool {
	key := c.Event.Node.Key
	return key == w.path || w.recursive && below(key, w.path) || c.Removed != nil && below(w.path, key)
}

func (m *model) watch() {
	from := uint64(0)
	targets := make([]Target, 1+max(0, m.rng.IntN(6)-2)) // most have one
	for i := range targets {
		targets[i] = Target{modelPaths[m.rng.IntN(len(modelPaths))], m.rng.IntN(2) == 0, m.rng.IntN(4) == 0}
	}
	if m.rng.IntN(2) == 0 {
		from = uint64(max(0, int(m.published)+3-m.rng.IntN(2*m.capacity+4)))
	}
	w, err := m.hub.Watch(targets, m.rng.IntN(2) == 0, from, nil)
	var cleared *ClearedError
	switch {
	case m.stopped:
		if !errors.Is(err, ErrStopped) {
			m.t.Errorf("after Stop: %v", err)
		}
		return
	case from > 0 && from < m.oldest:
		if !errors.As(err, &cleared) || *cleared != (ClearedError{m.oldest, from, m.published}) {
			m.t.Errorf("watch from %d: %v; oldest %d", from, err, m.oldest)
		}
		return
	case err != nil:
		m.t.Errorf("watch from %d: %v", from, err)
		return
	}
	mw := &modelWatch{Watcher: w, next: from, parked: from == 0 || from > m.published}
	if from == 0 {
		mw.next = m.published + 1
	}
	for i := mw.next; i <= m.published; i++ {
		mw.offer(m.changes[i-1], pastRules)
	}
	mw.parked = mw.parked || !mw.stream // a one-shot watcher scans at once
	m.watches = append(m.watches, mw)
}

func (m *model) next() {
	if len(m.watches) == 0 {
		return
	}
	w := m.watches[m.rng.IntN(len(m.watches))]
	e, reached, err := w.Reached()
	if e == nil && err == nil {
		if reached < m.notified || reached+1 < w.next || len(w.todo) > 0 && w.todo[0].Index() <= reached {
			m.t.Errorf("%s from %d reached %d of %d, wants %v", w.path, w.next, reached, m.published, w.todo)
		}
	}
	switch {
	case err != nil:
		m.checkEnd(w, err)
	case e == nil:
		if len(w.todo) > 0 && w.todo[0].Index() <= m.notified {
			m.t.Errorf("%s (recursive %t, stream %t) lost %d", w.path, w.recursive, w.stream, w.todo[0].Index())
		}
		w.next = max(w.next, m.notified+1)
		w.parked = len(w.todo) < 2
	case len(w.todo) == 0 || e != w.todo[0]:
		m.t.Errorf("%s (recursive %t, stream %t) got %d, wants %v", w.path, w.recursive, w.stream, e.Index(), w.todo)
	case w.stream:
		w.todo = w.todo[1:]
		w.next = e.Index() + 1
	}
}

// checkEnd checks that a watch that ended was to end: everything stopped, or the window passed what it had to see.
func (m *model) checkEnd(w *modelWatch, err error) {
	switch {
	case errors.Is(err, ErrStopped) && m.stopped:
	case !errors.Is(err, ErrCleared) || w.next >= max(m.oldest, w.passed) || w.parked:
		m.t.Errorf("%s from %d (stream %t): %v; oldest %d", w.path, w.next, w.stream, err, m.oldest)
	}
	w.todo = nil
}

func (m *model) close() {
	if len(m.watches) == 0 {
		return
	}
	i := m.rng.IntN(len(m.watches))
	m.watches[i].Close()
	m.watches = append(m.watches[:i], m.watches[i+1:]...)
}
