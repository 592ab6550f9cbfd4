// Package keycount counts the keys in a range of a multi-version store without visiting them all.
//
// An Index divides the key space into spans of a few hundred keys and remembers how many keys each
// has. A count adds up the spans that lie inside the range, and asks the store about the two at its
// ends. A short log of creations and deletions corrects the sum for a past revision.
//
// The Index is a cache. It begins with one span whose count is unknown. Readers count unknown spans
// in short steps, and leave the results behind. The writer only adjusts counts, and forgets a span
// that has become too large or too small. So a start costs nothing, a million keys take about
// 4,000 spans, and nobody holds a lock for longer than one step.
package keycount

import (
	"math"
	"slices"
	"sort"
	"sync"
)

const (
	// spanKeys is how many keys a span has when it is counted. It is forgotten above twice and below
	// a quarter of that. A step reads one key more, and the store's slices double at 256.
	spanKeys = 255
	// logBytes bounds the log. A change takes changeBytes beside its key.
	logBytes    = 2 << 20
	changeBytes = 32

	unknown = -1
)

// Store reads the keys at the revision that is being counted. An empty end is no bound.
type Store interface {
	// Count returns the number of keys in [from, end).
	Count(from, end []byte) (int, error)
	// First looks at up to limit keys of [from, end). It returns their number, and the last one.
	First(from, end []byte, limit int) (n int, last []byte, err error)
}

// Index is safe for concurrent use.
type Index struct {
	spanKeys, logBytes int // the constants, except in tests

	mu     sync.Mutex
	spans  []span   // sorted; the first starts at "". Of two neighbors, one is well filled
	log    []change // oldest first
	logged int      // bytes
	floor  int64    // the log has every change after this revision
}

// span is the keys from start up to the start of the next span.
type span struct {
	start string
	keys  int   // after the last change, or unknown
	since int64 // the count has not changed after this revision
}

type change struct {
	revision int64
	key      string
	delta    int
}

// New returns an Index that is suspended.
func New() *Index {
	x := &Index{spanKeys: spanKeys, logBytes: logBytes}
	x.Suspend()
	return x
}

// Suspend is called before the store changes without calls of Change. Counts stay correct, but
// visit every key until Resume.
func (x *Index) Suspend() { x.Resume(math.MaxInt64) }

// Resume begins anew with a store that is at a revision.
func (x *Index) Resume(revision int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.spans, x.log, x.logged, x.floor = []span{{keys: unknown}}, nil, 0, revision
}

// Change notes that a revision creates a key (delta is 1) or deletes it (-1). It has to be called
// in the order of the changes, and before a reader can see the revision.
func (x *Index) Change(revision int64, key []byte, delta int) {
	c := change{revision, string(key), delta}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.log = append(x.log, c)
	for x.logged += len(key) + changeBytes; x.logged > x.logBytes; x.log = x.log[1:] {
		x.floor = max(x.floor, x.log[0].revision)
		x.logged -= len(x.log[0].key) + changeBytes
		x.log[0] = change{}
	}
	i := x.find(c.key)
	if s := &x.spans[i]; s.keys != unknown {
		s.keys, s.since = s.keys+delta, revision
		if s.keys > 2*x.spanKeys || delta < 0 && !x.wellFilled(s.keys) {
			x.forget(i)
		}
	}
}

func (x *Index) wellFilled(keys int) bool { return keys >= x.spanKeys/4 }

// find returns the span of a key.
func (x *Index) find(key string) int {
	return sort.Search(len(x.spans), func(i int) bool { return x.spans[i].start > key }) - 1
}

// endOf returns "" for the last span.
func (x *Index) endOf(i int) string {
	if i+1 == len(x.spans) {
		return ""
	}
	return x.spans[i+1].start
}

// forget makes one unknown span of a span and those of its neighbors that are not well filled.
func (x *Index) forget(i int) {
	first, last := i, i
	if i > 0 && !x.wellFilled(x.spans[i-1].keys) {
		first--
	}
	if i+1 < len(x.spans) && !x.wellFilled(x.spans[i+1].keys) {
		last++
	}
	x.spans = slices.Replace(x.spans, first, last+1, span{start: x.spans[first].start, keys: unknown})
}

// after returns the logged changes after a revision.
func (x *Index) after(revision int64) []change {
	return x.log[sort.Search(len(x.log), func(i int) bool { return x.log[i].revision > revision }):]
}

// interval is [from, end). An empty end is no bound.
type interval struct{ from, end string }

func (v interval) has(key string) bool { return key >= v.from && (v.end == "" || key < v.end) }

// gap is a part of a range that the store has to count.
type gap struct {
	interval
	short bool // it lies in a known span, so one step is enough
}

// Count returns how many keys [from, end) has at a revision. An empty end is no bound.
func (x *Index) Count(from, end []byte, revision int64, store Store) (int, error) {
	asked := interval{string(from), string(end)}
	if !asked.has(asked.from) {
		return 0, nil
	}
	total, gaps := x.sum(asked, revision)
	for _, g := range gaps {
		n, err := x.countGap(g, revision, store)
		if err != nil {
			return 0, err
		}
		total += n
	}
	return total, nil
}

// sum adds up what is known about a range, and returns the rest in order.
func (x *Index) sum(asked interval, revision int64) (total int, gaps []gap) {
	x.mu.Lock()
	defer x.mu.Unlock()
	first, last := x.find(asked.from), len(x.spans)-1
	if asked.end != "" {
		if last = x.find(asked.end); x.spans[last].start == asked.end {
			last--
		}
	}
	logged := revision >= x.floor
	for i := first; i <= last; i++ {
		s := &x.spans[i]
		part, whole := interval{s.start, x.endOf(i)}, true
		if i == first && part.from != asked.from {
			part.from, whole = asked.from, false
		}
		if i == last && part.end != asked.end {
			part.end, whole = asked.end, false
		}
		if whole && s.keys != unknown && (logged || s.since <= revision) {
			total += s.keys
		} else {
			gaps = append(gaps, gap{part, s.keys != unknown})
		}
	}
	if logged {
		for _, c := range x.after(revision) {
			if asked.has(c.key) && !inGaps(gaps, c.key) {
				total -= c.delta
			}
		}
	}
	return total, gaps
}

func inGaps(gaps []gap, key string) bool {
	i := sort.Search(len(gaps), func(i int) bool { return gaps[i].from > key })
	return i > 0 && gaps[i-1].has(key)
}

func (x *Index) countGap(g gap, revision int64, store Store) (total int, err error) {
	if g.short {
		return store.Count([]byte(g.from), []byte(g.end))
	}
	for {
		n, last, err := store.First([]byte(g.from), []byte(g.end), x.spanKeys+1)
		if err != nil {
			return 0, err
		}
		if n <= x.spanKeys {
			x.learn(g.interval, n, revision)
			return total + n, nil
		}
		step := interval{g.from, string(last)}
		x.learn(step, x.spanKeys, revision)
		total, g.from = total+x.spanKeys, step.end
	}
}

// learn makes a span of an interval that had so many keys at a revision, if it is still unknown and
// is worth it.
func (x *Index) learn(v interval, keys int, revision int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	i := x.find(v.from)
	around := interval{x.spans[i].start, x.endOf(i)}
	inside := v.end == around.end || v.end != "" && around.has(v.end)
	if revision < x.floor || x.spans[i].keys != unknown || !inside {
		return
	}
	learned := span{v.from, keys, revision}
	for _, c := range x.after(revision) {
		if v.has(c.key) {
			learned.keys, learned.since = learned.keys+c.delta, c.revision
		}
	}
	if learned.keys > 2*x.spanKeys || !x.wellFilled(learned.keys) && v != around {
		return
	}
	var parts []span
	if v.from != around.from {
		parts = append(parts, x.spans[i])
	}
	parts = append(parts, learned)
	if v.end != around.end {
		parts = append(parts, span{start: v.end, keys: unknown})
	}
	x.spans = slices.Replace(x.spans, i, i+1, parts...)
}
