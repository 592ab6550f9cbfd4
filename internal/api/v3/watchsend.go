package v3

import (
	"context"
	"math"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"pando/internal/v3db"
)

func (w *watches) send(r *pb.WatchResponse) error {
	return w.feed.blocking(func() error { return w.stream.Send(r) })
}

// tellFresh sends a response that comes straight from mvcc. A batch of history may have any size,
// and must not wait for memory as a whole.
func (w *watches) tellFresh(r mvcc.WatchResponse) error {
	u, wanted := w.feed.identify(r)
	if !wanted {
		return nil
	}
	if n := wholeRevisions(u.Events, v3db.ShortBatch); n < len(u.Events) && !w.hasRoom(v3db.EventBytes(u.Events)) {
		w.feed.pause(u.watch, u.Events[n].Kv.ModRevision)
		clear(u.Events[n:]) // each watch has its own slice
		u.Events, u.Revision = u.Events[:n], u.Events[n-1].Kv.ModRevision
	}
	return w.tell(u)
}

func (w *watches) hasRoom(bytes int64) bool {
	defer w.call.Unreserve(bytes)
	return w.call.TryReserve(bytes)
}

// wholeRevisions counts the events up to the end of the revision in which they reach a size.
func wholeRevisions(events []*mvccpb.Event, bytes int64) int {
	for i, e := range events {
		if bytes <= 0 && e.Kv.ModRevision != events[i-1].Kv.ModRevision {
			return i
		}
		bytes -= v3db.KeyBytes(e.Kv)
	}
	return len(events)
}

// tell sends an update: first its gaps, and then its response.
func (w *watches) tell(u update) error {
	if u.watch == nil {
		if !w.feed.mayTellProgress() { // a watch may have gone back while the report was in the backlog
			return nil
		}
		return w.send(&pb.WatchResponse{Header: w.s.header(u.Revision), WatchId: noWatcher})
	}
	for _, gap := range u.gaps {
		if u.void() {
			return nil
		}
		if err := w.fillGap(u.watch, gap); err != nil {
			return err
		}
	}
	if u.onlyGaps || u.void() {
		return nil
	}
	queued := len(w.feed.source.Chan())
	if queued >= v3db.ShortQueue && !w.s.db.Fanout().MayQueue(queued, len(u.Events)) {
		w.feed.drain() // the budget does not count what waits in mvcc
	}
	return w.tellResponse(u)
}

// tellResponse sends what a watch has seen. It waits for memory: events are never refused.
func (w *watches) tellResponse(u update) error {
	watch := u.watch
	r := &pb.WatchResponse{
		Header: w.s.header(u.Revision), WatchId: watch.id,
		CompactRevision: u.CompactRevision, Canceled: u.CompactRevision != 0,
	}
	if r.Canceled {
		w.logRefusal(watch.key, rpctypes.ErrGRPCCompacted)
	}
	if err := w.s.authorizer.maySee(w.stream.Context(), watch, u.Events); err != nil {
		return w.refuse(watch, r, err)
	}
	watch.quiet = watch.quiet && len(u.Events) == 0
	if field := w.encoded(u); field != nil {
		r.ProtoReflect().SetUnknown(field) // which is sent as it is, behind the other fields
		return w.send(r)
	}
	defer w.call.Unreserve(math.MaxInt64)
	return w.feed.blocking(func() error {
		var need int64
		err := w.call.Retry(func() (paid bool) {
			r.Events, paid = w.load(watch, u.Events, &need)
			return paid
		})
		if err != nil {
			return err
		}
		return w.sendEvents(watch, r)
	})
}

// sendEvents sends a response whose events are paid for.
func (w *watches) sendEvents(watch *watcher, r *pb.WatchResponse) error {
	w.s.db.AwaitCollection(int(v3db.EventBytes(r.Events)))
	if watch.fragments {
		return w.sendFragments(r)
	}
	return w.sendParts(r)
}

// load returns the events as a watch wants them, if there is memory for them. If not, it holds none,
// and need says how much the next attempt should find before it reads anything.
func (w *watches) load(watch *watcher, events []*mvccpb.Event, need *int64) (_ []*mvccpb.Event, ok bool) {
	size, paid := v3db.EventBytes(events), int64(0)
	afford := func() bool {
		if *need = max(*need, size); *need <= paid+v3db.UnpaidBytes {
			return true
		}
		if !w.call.TryReserve(*need - paid) {
			w.call.Unreserve(paid)
			return false
		}
		paid = *need
		return true
	}
	if !afford() {
		return nil, false
	}
	if !watch.previous {
		return events, true
	}
	whole := make([]*mvccpb.Event, len(events))
	for i, e := range events {
		whole[i] = &mvccpb.Event{Type: e.Type, Kv: e.Kv, PrevKv: w.previous(e)}
		if size += v3db.KeyBytes(whole[i].PrevKv); !afford() {
			return nil, false
		}
	}
	return whole, true
}

// previous returns what the key of an event was before, or nil if it is new or that is compacted.
func (w *watches) previous(e *mvccpb.Event) *mvccpb.KeyValue {
	if e.Type == mvccpb.Event_PUT && e.Kv.CreateRevision == e.Kv.ModRevision {
		return nil
	}
	before := mvcc.RangeOptions{Rev: e.Kv.ModRevision - 1}
	was, err := w.s.db.KV().Range(context.Background(), e.Kv.Key, nil, before)
	if err != nil || len(was.KVs) == 0 {
		return nil
	}
	return was.KVs[0]
}

const (
	// maxMessage is the largest message that a gRPC client accepts by default.
	maxMessage = 4 << 20
	// maxFragment leaves room in such a message for the header, and for each event's tag and length.
	maxFragment = 3 << 20
)

// sendParts splits a response that exceeds maxMessage, between revisions. Each earlier part has the
// revision of its last event in its header, so a client that resumes from there misses nothing.
func (w *watches) sendParts(r *pb.WatchResponse) error {
	events := r.Events
	r.Events = nil
	room := maxMessage - proto.Size(r)
	for {
		n := fittingRevisions(events, room)
		if n == len(events) {
			r.Events = events
			return w.stream.Send(r)
		}
		part := &pb.WatchResponse{Header: w.s.header(events[n-1].Kv.ModRevision), WatchId: r.WatchId, Events: events[:n]}
		if err := w.stream.Send(part); err != nil {
			return err
		}
		events = events[n:]
	}
}

// fittingRevisions counts the events of the revisions that fit into room bytes of a message. The first
// revision always counts.
func fittingRevisions(events []*mvccpb.Event, room int) int {
	const tagBytes = 1
	whole := 0
	for i, e := range events {
		if i > 0 && e.Kv.ModRevision != events[i-1].Kv.ModRevision {
			whole = i
		}
		room -= tagBytes + protowire.SizeBytes(proto.Size(e))
		if room < 0 && whole > 0 {
			return whole
		}
	}
	return len(events)
}

// sendFragments sends an answer in pieces that are no larger than a request may be, if its events allow that.
func (w *watches) sendFragments(r *pb.WatchResponse) error {
	events, limit := r.Events, min(w.s.options.RequestBytes, maxFragment)
	for {
		n, size := 0, 0
		for n < len(events) && (n == 0 || size+proto.Size(events[n]) < limit) {
			size += proto.Size(events[n])
			n++
		}
		piece := &pb.WatchResponse{
			Header: r.Header, WatchId: r.WatchId, Events: events[:n], CompactRevision: r.CompactRevision, Canceled: r.Canceled,
			Fragment: n < len(events),
		}
		if err := w.stream.Send(piece); err != nil || !piece.Fragment {
			return err
		}
		events = events[n:]
	}
}

// The cache has the last cachedEvents revisions, with and without previous values. It is not charged
// to the budget, so it takes no event above maxCachedEvent bytes.
const (
	cachedEvents   = 128
	maxCachedEvent = 16 << 10
)

// eventCache lets all watches that see a write share one encoding of its event, and one look at
// the previous value. Any goroutine may use it.
type eventCache struct {
	plain, withPrevious [cachedEvents]atomic.Pointer[encodedEvent]
}

type encodedEvent struct {
	// mvcc gives all watches the same message. Key and revision would not identify it: one revision
	// may change a key twice.
	of    *mvccpb.KeyValue
	field []byte // of a WatchResponse; it never changes
}

// encoded returns the field that has the one event of an update. It returns nil if there are more
// events, or the watch wants fragments, or the event is large.
func (w *watches) encoded(u update) []byte {
	if len(u.Events) != 1 || u.watch.fragments || v3db.KeyBytes(u.Events[0].Kv) > maxCachedEvent {
		return nil
	}
	e, slots := u.Events[0], &w.s.events.plain
	if u.watch.previous {
		slots = &w.s.events.withPrevious
	}
	slot := &slots[e.Kv.ModRevision%cachedEvents]
	if cached := slot.Load(); cached != nil && cached.of == e.Kv {
		return cached.field
	}
	whole, cached := &mvccpb.Event{Type: e.Type, Kv: e.Kv}, &encodedEvent{of: e.Kv}
	if u.watch.previous {
		whole.PrevKv = w.previous(e)
	}
	if v3db.KeyBytes(whole.PrevKv) <= maxCachedEvent {
		// After an error the field is nil, and the ordinary way reports it.
		cached.field, _ = proto.Marshal(&pb.WatchResponse{Events: []*mvccpb.Event{whole}})
	}
	slot.Store(cached)
	return cached.field
}
