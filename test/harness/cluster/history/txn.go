package history

import (
	"fmt"
	"slices"
)

// transactions returns all writes of each transaction that a client has seen at least in part. The
// writes have consecutive indexes. So the rules report the rest of a half-applied transaction as lost.
func (e *evidence) transactions() (all [][]change) {
	for _, o := range e.ops {
		if o.Txn == nil || o.Txn[0] != o {
			continue
		}
		writes := filter(o.Txn, (*Op).Writes)
		seen := slices.IndexFunc(writes, func(w *Op) bool { return e.written[w.Value] > 0 })
		if seen < 0 || slices.ContainsFunc(o.Txn, func(part *Op) bool { return part.Outcome == Never }) {
			continue // a write of a failed transaction breaks guarantee 2
		}
		first := e.written[writes[seen].Value] - uint64(seen)
		var changes []change
		for i, w := range writes {
			c := change{first + uint64(i), w.Key, w.Value}
			if w.Kind == Post {
				c.key = fmt.Sprintf("%s/%020d", w.Key, c.index)
			}
			changes = append(changes, c)
		}
		all = append(all, changes)
	}
	return all
}

// statesAreWhole finds a read of the state between two writes of one transaction.
func statesAreWhole(e *evidence, report reporter) {
	next := map[uint64]change{} // by the index before it
	for _, writes := range e.txns {
		for _, c := range writes[1:] {
			next[c.index-1] = c
		}
	}
	for _, o := range slices.Concat(e.answers, e.recalls) {
		missing, amid := next[o.Index]
		if amid && o.Shown != nil {
			report("%v has a part of a transaction, without %v", o, missing)
		}
	}
}
