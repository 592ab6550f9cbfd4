package v3

import (
	"math"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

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
		w.call.Unreserve(math.MaxInt64)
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

// readPart repeats read until the budget has paid for sending a part, with the watch's filters and
// previous values. No events stay in memory between two attempts: hundreds of streams may be waiting.
// The part stays paid until tellPart ends.
func (w *watches) readPart(watch *watcher, read func() (_ v3db.HistoryPart, paid bool)) (part v3db.HistoryPart, err error) {
	var need int64
	attempt := func() bool {
		if need > 0 && !w.hasRoom(need) {
			return false
		}
		found, paid := read()
		if !paid {
			need = max(need, found.Bytes)
			return false
		}
		w.call.Unreserve(found.Bytes) // load reserves for itself
		part.Last = found.Last
		part.Events, paid = w.load(watch, slices.DeleteFunc(found.Events, watch.drops), &need)
		return paid
	}
	err = w.feed.blocking(func() error { return w.call.Retry(attempt) })
	return part, err
}

// tellPart sends what readPart has returned.
func (w *watches) tellPart(watch *watcher, part v3db.HistoryPart) error {
	defer w.call.Unreserve(math.MaxInt64)
	if len(part.Events) == 0 {
		return nil
	}
	r := &pb.WatchResponse{Header: w.s.header(part.Last), WatchId: watch.id}
	if err := w.s.authorizer.maySee(w.stream.Context(), watch, part.Events); err != nil {
		return w.refuse(watch, r, err)
	}
	r.Events, watch.quiet = part.Events, false
	return w.feed.blocking(func() error { return w.sendEvents(watch, r) })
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
