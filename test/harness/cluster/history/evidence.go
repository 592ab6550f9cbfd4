package history

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sort"
	"time"
)

// evidence is the part of a history that belongs to one API, arranged for the rules.
type evidence struct {
	h       *History
	api     API
	ops     []*Op // all, by Return
	answers []*Op // the operations that were decided, without recalls, by Return
	peeks   []*Op // the answers to plain reads
	ordered []*Op // the other answers, which are linearizable
	recalls []*Op // with the indexes of their values
	watches []*Watch

	writers map[string]*Op      // by value
	written map[string]uint64   // the index of each value that anybody saw
	txns    [][]change          // the writes of each transaction that has happened
	changes []change            // all that anybody saw, and the rest of their transactions, by index
	byKey   map[string][]change // the same
	keys    []string            // those of byKey, sorted

	indexes peaks // of all answers
	terms   peaks // of both APIs
	runs    []*run
	work    work
}

// change is one write, deletion or expiry that somebody saw.
type change struct {
	index uint64
	key   string
	value string // "" if the key ended
}

func (c change) String() string {
	if c.value == "" {
		return fmt.Sprintf("the end of %s at index %d", c.key, c.index)
	}
	return fmt.Sprintf("%s=%q at index %d", c.key, c.value, c.index)
}

func (h *History) evidence(a API) *evidence {
	e := &evidence{h: h, api: a, writers: map[string]*Op{}, byKey: map[string][]change{}}
	all := slices.SortedStableFunc(slices.Values(h.ops), func(a, b *Op) int {
		return cmp.Compare(a.Return, b.Return)
	})
	e.ops = filter(all, func(o *Op) bool { return o.API == a })
	e.answers = filter(e.ops, func(o *Op) bool { return o.answered() && o.Kind != Recall })
	e.peeks = filter(e.answers, func(o *Op) bool { return o.Kind == Peek })
	e.ordered = filter(e.answers, func(o *Op) bool { return o.Kind != Peek })
	e.watches = filter(h.watches, func(w *Watch) bool { return w.api == a })
	for _, o := range e.ops {
		if o.Value != "" {
			e.writers[o.Value] = o
		}
	}
	e.collectChanges()
	e.collectRecalls()
	for _, c := range e.changes {
		e.byKey[c.key] = append(e.byKey[c.key], c)
	}
	e.keys = slices.Sorted(maps.Keys(e.byKey))
	e.indexes = peaksOf(e.answers, func(o *Op) uint64 { return o.Index })
	e.terms = peaksOf(all, func(o *Op) uint64 { return o.Term })
	e.runs = h.runs(e.peeks)
	e.work = workOf(e.ops, a)
	return e
}

func (e *evidence) collectChanges() {
	all := slices.Collect(e.sightings)
	e.written = map[string]uint64{}
	for _, c := range all {
		e.written[c.value] = c.index
	}
	e.txns = e.transactions()
	all = append(all, slices.Concat(e.txns...)...)
	slices.SortFunc(all, func(a, b change) int {
		return cmp.Or(cmp.Compare(a.index, b.index), cmp.Compare(a.key, b.key), cmp.Compare(a.value, b.value))
	})
	e.changes = slices.Compact(all)
}

// collectRecalls looks up the index of each recalled value. The index is 0 if nobody else saw the value.
func (e *evidence) collectRecalls() {
	for _, o := range filter(e.ops, func(o *Op) bool { return o.Kind == Recall }) {
		for key, v := range o.Shown {
			o.Shown[key] = Version{v.Value, e.written[v.Value]}
		}
		e.recalls = append(e.recalls, o)
	}
}

// sightings yields a change each time that an acknowledgement, a read or an event shows it.
func (e *evidence) sightings(yield func(change) bool) {
	for _, o := range e.answers {
		if o.acknowledged() && !yield(change{o.Index, cmp.Or(o.Job, o.Key), o.Value}) {
			return
		}
		for key, v := range o.Shown {
			if !yield(change{v.Index, key, v.Value}) {
				return
			}
		}
	}
	for _, w := range e.watches {
		for _, event := range w.events {
			if !yield(event.change()) {
				return
			}
		}
	}
}

func (e Event) change() change { return change{e.Index, e.Key, e.Value} }

// pasts yields each key that a read covers, with its changes up to the read's index. It leaves out
// the keys that had none.
func (e *evidence) pasts(read *Op) iter.Seq2[string, []change] {
	return func(yield func(string, []change) bool) {
		if read.Shown == nil || read.NoIndex {
			return
		}
		first, _ := slices.BinarySearch(e.keys, read.Key)
		end, _ := slices.BinarySearch(e.keys, read.Key+"0") // the character after the slash
		for _, key := range e.keys[first:end] {
			all := e.byKey[key]
			n := sort.Search(len(all), func(i int) bool { return all[i].index > read.Index })
			if n > 0 && within(key, read.Key) && !yield(key, all[:n]) {
				return
			}
		}
	}
}

// peaks are the answers that showed a higher number than all before them, by Return.
type peaks []*Op

func peaksOf(byReturn []*Op, number func(*Op) uint64) (p peaks) {
	var highest uint64
	for _, o := range byReturn {
		if n := number(o); n > highest {
			p, highest = append(p, o), n
		}
	}
	return p
}

// before returns the answer with the highest number among those that came before a time. If there
// is none, all its numbers are 0.
func (p peaks) before(t time.Duration) *Op {
	n := sort.Search(len(p), func(i int) bool { return p[i].Return >= t })
	if n == 0 {
		return &Op{}
	}
	return p[n-1]
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return !keep(v) })
}
