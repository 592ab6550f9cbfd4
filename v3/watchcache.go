package v3

import (
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"pando/internal/v3db"
)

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
