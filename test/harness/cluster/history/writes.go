package history

import (
	"fmt"
	"slices"
)

// noWriteIsMissing compares what linearizable reads show with the changes up to their indexes.
func noWriteIsMissing(e *evidence, report reporter) {
	for _, o := range e.ordered {
		if err := e.compare(o); err != nil {
			report("%v %v", o, err)
		}
	}
}

// compare says how a read differs from the state at its index.
func (e *evidence) compare(read *Op) error {
	for key, v := range read.Shown {
		if v.Index > read.Index && !read.NoIndex {
			return fmt.Errorf("shows %v, which came later", change{v.Index, key, v.Value})
		}
	}
	for key, past := range e.pasts(read) {
		last := past[len(past)-1]
		v, shown := read.Shown[key]
		switch {
		case shown && v.Index == 0 && read.Kind == Recall: // nobody else saw the value
		case shown && v.Index != last.index:
			return fmt.Errorf("shows %v instead of %v", change{v.Index, key, v.Value}, last)
		case !shown && last.value != "" && !e.mayHaveEnded(last, read):
			return fmt.Errorf("lacks %v", last)
		}
	}
	return nil
}

// mayHaveEnded reports whether a key can have ended before a read although nobody saw that. Whether
// it has expired too early is a matter of guarantee 8.
func (e *evidence) mayHaveEnded(last change, read *Op) bool {
	if w := e.writers[last.value]; w != nil && w.TTL > 0 {
		return true
	}
	return slices.ContainsFunc(e.ops, func(o *Op) bool {
		return o.Kind == Delete && o.Outcome == Unknown && o.Key == last.key && o.Call <= read.Return
	})
}

// noIndexIsReused finds two changes with one index. The second has replaced the first in the log.
func noIndexIsReused(e *evidence, report reporter) {
	for i := 1; i < len(e.changes); i++ {
		if a, b := e.changes[i-1], e.changes[i]; a.index == b.index {
			report("%v clients saw both %v and %v", e.api, a, b)
		}
	}
}

// valuesAreWrittenOnce traces each value that was seen to the one request that has written it.
func valuesAreWrittenOnce(e *evidence, report reporter) {
	first := map[string]change{}
	for _, c := range e.changes {
		if c.value == "" {
			continue
		}
		w := e.writers[c.value]
		earlier, repeated := first[c.value]
		switch {
		case w == nil || !within(c.key, w.Key):
			report("%v clients saw %v, which nobody wrote", e.api, c)
		case w.Outcome == Never || w.Outcome == Refused:
			report("clients saw %v, although the request failed: %v", c, w)
		case repeated:
			report("clients saw %v and %v, from one request: %v", earlier, c, w)
		default:
			first[c.value] = c
		}
	}
}

// deletionsWereSent finds keys without a TTL that ended more often than clients deleted them.
func deletionsWereSent(e *evidence, report reporter) {
	sent, expires := map[string]int{}, map[string]bool{}
	for _, o := range e.ops {
		if o.Kind == Delete && (o.Outcome == Done || o.Outcome == Unknown) {
			sent[o.Key]++
		}
		if o.TTL > 0 {
			expires[o.Key] = true
		}
	}
	for _, key := range e.keys {
		ends := filter(e.byKey[key], func(c change) bool { return c.value == "" })
		if len(ends) > sent[key] && !expires[key] {
			report("%v key %s was deleted %d times, by %d requests", e.api, key, len(ends), sent[key])
		}
	}
}
