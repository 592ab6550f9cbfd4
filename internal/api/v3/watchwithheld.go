package v3

import (
	"math"
	"time"

	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

// The database withholds changes from mvcc if their copies for all watchers might not fit into the
// memory: see v3db.Fanout. A watch that has missed such changes stays in mvcc until a response
// shows that it has got all earlier events. Then it is paused, and reads the history by itself.

// noteWithheld marks the watches that have missed changes.
func (f *feed) noteWithheld() {
	for changes := f.withheld.Next(); changes != nil; changes = f.withheld.Next() {
		for _, w := range f.running {
			if w.next > changes.Last || !changes.Concerns(w.key, w.end) {
				continue
			}
			if first := max(changes.First, w.next); w.missed == 0 || first < w.missed {
				w.missed = first
			}
			f.missing[w] = true
		}
		if len(f.missing) > 0 {
			f.probeDue = time.After(0)
		}
	}
}

// probe asks mvcc how far the marked watches are, because they may get no other response. mvcc does
// not answer for a watch that lags, so probe asks again later.
func (f *feed) probe() {
	for w := range f.missing {
		f.source.RequestProgress(w.inner)
		f.drain()
	}
	f.probeDue = nil
	if len(f.missing) > 0 {
		f.probeDue = time.After(askAgain)
	}
}

// advance reports whether a watch may be sent a response. If the response passes over changes that
// the watch has missed, advance pauses the watch.
func (f *feed) advance(w *watcher, r mvcc.WatchResponse) bool {
	passes := w.missed != 0 && r.Revision >= w.missed
	switch {
	case r.CompactRevision != 0: // nothing follows
		w.next, w.missed = math.MaxInt64, 0
		delete(f.missing, w)
	case passes && len(r.Events) > 0:
		f.pause(w, min(w.missed, r.Events[0].Kv.ModRevision))
	case passes:
		f.pause(w, w.missed)
	case len(r.Events) > 0:
		w.next = r.Events[len(r.Events)-1].Kv.ModRevision + 1
	default:
		w.next = r.Revision + 1
	}
	return f.runs(w)
}
