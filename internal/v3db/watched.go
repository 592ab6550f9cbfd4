package v3db

import (
	"context"
	"slices"
	"sync"

	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"pando/store/share"
)

// eventWork is the memory of mvcc's copy of an event, of which each watcher gets its own.
const eventWork = 100

// keyRange is the keys from key up to end, which may be share.NoEnd.
type keyRange struct{ key, end string }

// before reports whether the whole range comes before a key.
func (r keyRange) before(key string) bool { return r.end != share.NoEnd && r.end <= key }

// overlap returns the keys that are in both ranges, and whether there can be any.
func (r keyRange) overlap(o keyRange) (keyRange, bool) {
	both := keyRange{max(r.key, o.key), r.end}
	if r.end == share.NoEnd || o.before(r.end) {
		both.end = o.end
	}
	return both, !both.before(both.key)
}

// Watched counts this member's watchers of each range. Any goroutine may use it.
type Watched struct {
	mu       sync.Mutex
	watchers map[keyRange]int64
}

// Add adds a positive or negative number of watchers. Watchers of a single key are left out.
func (w *Watched) Add(key, end []byte, watchers int64) {
	if len(end) == 0 {
		return
	}
	r := keyRange{string(key), string(end)}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watchers[r] += watchers
	if w.watchers[r] == 0 {
		delete(w.watchers, r)
	}
}

// work is the memory of the events that the deletion of a range makes.
func (w *Watched) work(keys mvcc.ReadView, deleted keyRange) (bytes int64) {
	for r, watchers := range w.within(deleted) {
		// A count at the latest revision cannot fail.
		found, _ := keys.Range(context.Background(), []byte(r.key), RangeEnd([]byte(r.end)), mvcc.RangeOptions{CountOnly: true})
		bytes += watchers * int64(found.Count) * eventWork
	}
	return bytes
}

// within returns the watchers of the parts of a range.
func (w *Watched) within(outer keyRange) map[keyRange]int64 {
	parts := map[keyRange]int64{}
	w.mu.Lock()
	defer w.mu.Unlock()
	for r, watchers := range w.watchers {
		if both, ok := r.overlap(outer); ok {
			parts[both] += watchers
		}
	}
	return parts
}

// narrowChanges is how many changes of one revision mvcc may copy for all watchers at once.
const narrowChanges = 1000

// wideRevisions lists the revisions with more than narrowChanges changes. Any goroutine may use it.
type wideRevisions struct {
	mu  sync.Mutex
	all []wideRevision // oldest first
}

// wideRevision has the least and the greatest key of a revision's further changes.
type wideRevision struct {
	revision    int64
	first, last string
}

// add notes a further change, and forgets the revisions before the compacted revision.
func (w *wideRevisions) add(revision int64, name []byte, compacted int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := string(name)
	if len(w.all) == 0 || w.all[len(w.all)-1].revision != revision {
		w.all = slices.DeleteFunc(w.all, func(r wideRevision) bool { return r.revision < compacted })
		w.all = append(w.all, wideRevision{revision, key, key})
	}
	newest := &w.all[len(w.all)-1]
	newest.first, newest.last = min(newest.first, key), max(newest.last, key)
}

// SeesWideRevision reports whether a watch from a revision on may get very many events of one
// revision. mvcc would copy these events for each watcher at once.
func (d *Database) SeesWideRevision(key, end []byte, from int64) bool {
	if len(end) == 0 {
		return false
	}
	watched, w := keyRange{string(key), string(end)}, &d.space.index.Load().wide
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.all, func(r wideRevision) bool {
		_, overlaps := watched.overlap(keyRange{r.first, r.last + "\x00"})
		return overlaps && r.revision >= from
	})
}
