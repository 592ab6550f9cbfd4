package v3

import (
	"cmp"
	"math"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"pando/internal/v3db"
	"pando/internal/wait"
)

// The database withholds changes from mvcc if their copies for all watchers would not fit into the
// memory: see v3db.Fanout. A watch that such changes concern stays in mvcc, and notes a gap. When a
// response of mvcc passes over the gap, the stream first sends the gap's events from the copy that
// all streams share. Only if there is no such copy does the watch go back to read the history.

// noteWithheld gives the watches their new gaps.
func (f *feed) noteWithheld() {
	for ; wait.Closed(f.withheld.Ready()); f.withheld = f.withheld.Next() {
		for _, w := range f.running {
			if gap, found := f.withheld.Gap(w.watched); found && w.lacks(gap) {
				f.gaps[w] = append(f.gaps[w], gap)
			}
		}
		if len(f.gaps) > 0 {
			f.probeDue = time.After(0)
		}
	}
}

// lacks reports whether a gap has an event that the watch wants, and has not got. A watch that did not
// lag has got the events of a withheld catch-up by itself.
func (w *watcher) lacks(gap v3db.Gap) bool {
	for _, kind := range []mvccpb.Event_EventType{mvccpb.Event_PUT, mvccpb.Event_DELETE} {
		if gap.LastOf(kind) >= w.next && !w.drops(&mvccpb.Event{Type: kind}) {
			return true
		}
	}
	return false
}

func (w *watcher) drops(e *mvccpb.Event) bool {
	return slices.ContainsFunc(w.filters, func(drops mvcc.FilterFunc) bool { return drops(e) })
}

// probe asks mvcc how far the watches with gaps are, because they may get no other response. mvcc does
// not answer for a watch that lags, so probe asks again later. It leaves the queue to the events.
func (f *feed) probe() {
	f.core.db.Fanout().AwaitCommit()
	f.probeDue = nil
	for w := range f.gaps {
		if len(f.source.Chan()) >= v3db.ShortQueue/2 {
			f.probeDue = time.After(0)
			return
		}
		f.source.RequestProgress(w.inner)
	}
	if len(f.gaps) > 0 {
		f.probeDue = time.After(askAgain)
	}
}

// advance takes a watch past a response of mvcc. It returns what has to be sent, if anything.
func (f *feed) advance(w *watcher, r mvcc.WatchResponse) (u update, wanted bool) {
	u = update{WatchResponse: r, watch: w, rewinds: w.rewinds}
	switch {
	case r.CompactRevision != 0: // nothing follows
		w.next = math.MaxInt64
		delete(f.gaps, w)
	case len(r.Events) == 0:
		u.gaps = f.passGaps(w, r.Revision+1)
		w.next = max(w.next, r.Revision+1)
		u.onlyGaps, w.askedProgress = !w.askedProgress, false
	default:
		// When a snapshot has replaced the file, mvcc repeats the events that it has not seen before.
		for len(u.Events) > 0 && u.Events[0].Kv.ModRevision < w.next {
			u.Events = u.Events[1:]
		}
		if len(u.Events) == 0 {
			return u, false
		}
		u.gaps = f.passGaps(w, u.Events[0].Kv.ModRevision)
		w.next = u.Events[len(u.Events)-1].Kv.ModRevision + 1
	}
	return u, !u.onlyGaps || len(u.gaps) > 0
}

// passGaps removes a watch's gaps before a revision, and returns those parts that the watch lacks, in order.
func (f *feed) passGaps(w *watcher, revision int64) (lacked []v3db.Gap) {
	gaps := f.gaps[w]
	if gaps == nil {
		return nil
	}
	delete(f.gaps, w)
	slices.SortStableFunc(gaps, func(a, b v3db.Gap) int { return cmp.Compare(a.From, b.From) })
	for _, gap := range gaps {
		switch {
		case !w.lacks(gap):
		case gap.Last >= revision:
			f.gaps[w] = append(f.gaps[w], gap)
		default:
			gap.From, w.next = max(gap.From, w.next), gap.Last+1
			lacked = append(lacked, gap)
		}
	}
	return lacked
}

// fillGap sends the events of a gap. If they are not in memory, the watch reads the history instead.
func (w *watches) fillGap(watch *watcher, gap v3db.Gap) error {
	for gap.From <= gap.Last && !watch.cancelled {
		part, err := w.readPart(watch, func() (v3db.HistoryPart, bool) { return gap.Read(w.call, watch.key, watch.end) })
		if err != nil {
			return err
		}
		if part.Last == 0 {
			w.feed.rewind(watch, gap.From)
			return nil
		}
		if err := w.tellPart(watch, part); err != nil {
			return err
		}
		gap.From = part.Last + 1
	}
	return nil
}

// rewind has a watch read the history from a revision on. That voids its updates in the backlog.
func (f *feed) rewind(w *watcher, from int64) {
	f.stop(w)
	f.dequeue(w)
	w.from = from
	w.rewinds++
	f.behind = append(f.behind, w)
}

// void reports whether an update must not be sent any more.
func (u update) void() bool { return u.watch.cancelled || u.rewinds != u.watch.rewinds }
