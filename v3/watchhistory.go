package v3

import (
	"bytes"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"
)

// mvcc decodes all the history that its watches lack in one piece, which may be the whole database.
// That is the cheapest way while it fits, because many watches share one pass. Otherwise each stream
// reads the history itself, in parts that the budget pays for, and hands the watch to mvcc after that.

// historyWindow is how many revisions are looked at for one part.
const historyWindow = 4096

// historyTooLarge reports whether the history could take more than half of the clients' memory.
func (s *Server) historyTooLarge() bool {
	return s.db.backend().SizeInUse() > s.options.Budget.Usage().Limit.Memory/2
}

// catchUp sends the next part of the history to the watch that has waited longest for it.
func (w *watches) catchUp() error {
	watch := w.feed.behind[0]
	w.feed.behind = w.feed.behind[1:]
	now := w.s.db.kv.Rev()
	if watch.from > now {
		return w.feed.handOver(watch)
	}
	var part historyPart
	err := w.feed.blocking(func() error {
		return w.call.Retry(func() (paid bool) {
			part, paid = w.s.db.history(watch, min(now, watch.from+historyWindow-1), w.call.TryReserve)
			return paid
		})
	})
	w.call.Unreserve(part.bytes) // tell reserves for itself
	switch {
	case err != nil:
		return err
	case watch.from < w.s.db.kv.FirstRev(): // asked after the read, which a compaction may have thinned
		return w.feed.handOver(watch) // mvcc reports it
	case len(part.events) > 0:
		err = w.tell(update{mvcc.WatchResponse{Events: part.events, Revision: part.last}, watch})
	}
	if watch.from = part.last + 1; err != nil || watch.cancelled {
		return err
	}
	if part.last == now {
		return w.handOverCurrent(watch, now)
	}
	w.feed.behind = append(w.feed.behind, watch)
	return nil
}

// handOverCurrent gives mvcc a watch that has seen everything up to a revision. mvcc reports no
// progress of a watch that starts in the future, so it starts "now" unless a write has come between.
func (w *watches) handOverCurrent(watch *watcher, seen int64) error {
	watch.from = 0
	err := w.feed.handOver(watch)
	if watch.from = seen + 1; err != nil || w.s.db.kv.Rev() == seen {
		return err
	}
	w.feed.stop(watch)
	return w.feed.handOver(watch)
}

// historyPart is what a watch sees up to a revision.
type historyPart struct {
	events []*mvccpb.Event
	last   int64
	bytes  int64 // that were paid for
}

// history returns about shortBatch bytes of a watch's events, up to a revision at most. It decodes
// nothing unless pay grants the memory.
func (d *Database) history(w *watcher, last int64, pay func(bytes int64) bool) (part historyPart, paid bool) {
	d.withFile(func(file backend.Backend) {
		tx := file.ConcurrentReadTx()
		tx.RLock()
		defer tx.RUnlock()
		from := mvcc.RevToBytes(mvcc.Revision{Main: w.from}, mvcc.NewRevBytes())
		to := mvcc.RevToBytes(mvcc.Revision{Main: last + 1}, mvcc.NewRevBytes())
		changes, records := tx.UnsafeRange(schema.Key, from, to, 0)
		var seen []int
		var size, at int64
		var latest []byte
		for i, change := range changes {
			if bytes.Compare(change, latest) <= 0 {
				continue // the copy of the write buffer may repeat what has been committed since
			}
			latest = change
			revision := mvcc.BytesToRev(change).Main
			if size >= shortBatch && revision != at {
				last = at
				break
			}
			if at = revision; w.covers(recordField(records[i], keyField)) {
				seen, size = append(seen, i), size+int64(len(records[i])+keyOverhead)
			}
		}
		if paid = size == 0 || pay(size); !paid {
			return
		}
		part = historyPart{last: last, bytes: size}
		for _, i := range seen {
			e := eventOf(changes[i], records[i])
			if !slices.ContainsFunc(w.filters, func(drops mvcc.FilterFunc) bool { return drops(e) }) {
				part.events = append(part.events, e)
			}
		}
	})
	return part, paid
}

func (w *watcher) covers(key []byte) bool {
	if len(w.end) == 0 {
		return bytes.Equal(key, w.key)
	}
	return bytes.Compare(key, w.key) >= 0 && (toLast(w.end) || bytes.Compare(key, w.end) < 0)
}

// eventOf decodes a change. The record of a deletion has the key alone.
func eventOf(change, record []byte) *mvccpb.Event {
	e := &mvccpb.Event{Kv: &mvccpb.KeyValue{}}
	_ = proto.Unmarshal(record, e.Kv) // mvcc has written it, or decoded it when it opened the file
	if mvcc.IsTombstone(change) {
		e.Type, e.Kv.ModRevision = mvccpb.Event_DELETE, mvcc.BytesToRev(change).Main
	}
	return e
}
