package v3

import (
	"slices"

	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"pando/internal/v3db"
)

// mvcc decodes all the history that its watches lack in one piece, which may be the whole database.
// That is the cheapest way while it fits, because many watches share one pass. Otherwise each stream
// reads the history itself, in parts that the budget pays for, and hands the watch to mvcc after that.

// historyWindow is how many revisions are looked at for one part.
const historyWindow = 4096

// catchUp sends the next part of the history to the watch that has waited longest for it.
func (w *watches) catchUp() error {
	watch := w.feed.behind[0]
	w.feed.behind = w.feed.behind[1:]
	now := w.s.db.KV().Rev()
	if watch.from > now {
		return w.feed.handOver(watch)
	}
	var part v3db.HistoryPart
	err := w.feed.blocking(func() error {
		return w.call.Retry(func() (paid bool) {
			part, paid = w.s.reader.History(w.call, watch.key, watch.end, watch.from, min(now, watch.from+historyWindow-1))
			return paid
		})
	})
	w.call.Unreserve(part.Bytes) // tell reserves for itself
	for _, drops := range watch.filters {
		part.Events = slices.DeleteFunc(part.Events, drops)
	}
	switch {
	case err != nil:
		return err
	case watch.from < w.s.db.KV().FirstRev(): // asked after the read, which a compaction may have thinned
		return w.feed.handOver(watch) // mvcc reports it
	case len(part.Events) > 0:
		err = w.tell(update{mvcc.WatchResponse{Events: part.Events, Revision: part.Last}, watch})
	}
	if watch.from = part.Last + 1; err != nil || watch.cancelled {
		return err
	}
	if part.Last == now {
		return w.handOverCurrent(watch, now)
	}
	w.feed.behind = append(w.feed.behind, watch)
	return nil
}

// handOverCurrent gives mvcc a watch that has seen everything up to a revision. mvcc reports no
// progress of a watch that starts in the future, so it starts "now" unless a write has come between.
func (w *watches) handOverCurrent(watch *watcher, seen int64) error {
	watch.from, watch.next = 0, seen+1
	err := w.feed.handOver(watch)
	if watch.from = seen + 1; err != nil || w.s.db.KV().Rev() == seen {
		return err
	}
	w.feed.stop(watch)
	return w.feed.handOver(watch)
}
