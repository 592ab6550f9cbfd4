package v3

import (
	"slices"

	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"pando/internal/v3db"
)

// mvcc decodes all the history that its watches lack in one piece, which may be the whole database.
// That is the cheapest way while it fits, because many watches share one pass. Otherwise each stream
// reads the history itself, in parts that the budget pays for, and hands the watch to mvcc after that.

// catchUp sends the next part of the history to the watch that has waited longest for it.
func (w *watches) catchUp() error {
	watch := w.feed.behind[0]
	w.feed.behind = w.feed.behind[1:]
	now := w.s.db.KV().Rev()
	if watch.from > now {
		return w.feed.handOver(watch)
	}
	part, err := w.readPart(watch, func() (v3db.HistoryPart, bool) {
		return w.s.reader.History(w.call, watch.key, watch.end, watch.from, min(now, watch.from+v3db.HistoryWindow-1))
	})
	if err != nil {
		return err
	}
	if watch.from < w.s.db.KV().FirstRev() { // asked after the read, which a compaction may have thinned
		w.feed.drain()                // a report of progress in there would skip the missed events
		return w.feed.handOver(watch) // mvcc reports it
	}
	err = w.tellPart(watch, part)
	if watch.from = part.Last + 1; err != nil || watch.cancelled {
		return err
	}
	if part.Last == now {
		return w.handOverCurrent(watch, now)
	}
	w.feed.behind = append(w.feed.behind, watch)
	return nil
}

// readPart repeats read until the budget has paid for a part, and applies the watch's filters.
func (w *watches) readPart(watch *watcher, read func() (_ v3db.HistoryPart, paid bool)) (part v3db.HistoryPart, err error) {
	err = w.feed.blocking(func() error {
		return w.call.Retry(func() (paid bool) {
			part, paid = read()
			return paid
		})
	})
	w.call.Unreserve(part.Bytes) // tell reserves for itself
	part.Events = slices.DeleteFunc(part.Events, watch.drops)
	return part, err
}

func (w *watches) tellPart(watch *watcher, part v3db.HistoryPart) error {
	if len(part.Events) == 0 {
		return nil
	}
	return w.tellResponse(update{WatchResponse: mvcc.WatchResponse{Events: part.Events, Revision: part.Last}, watch: watch})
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
