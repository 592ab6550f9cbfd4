package v3db

import (
	"slices"
	"sort"
	"sync/atomic"
	"weak"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// Withheld is some revisions whose changes mvcc has not handed to all its watchers. Each Withheld
// keeps the later ones in memory, so a stream has to move on to Next as soon as it is Ready.
type Withheld struct {
	ready chan struct{} // closed when the other fields are set

	last    int64
	touched map[*WatchedRange]*touch
	events  *sharedEvents
	next    *Withheld
}

func newWithheld() *Withheld { return &Withheld{ready: make(chan struct{})} }

// Follow returns the changes that will be withheld next. Earlier ones concern no watch that begins
// after the call.
func (f *Fanout) Follow() *Withheld {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.coming
}

// Ready is closed when the changes are withheld. That is before mvcc sends any response that passes
// over them. The other methods must not be called earlier.
func (w *Withheld) Ready() <-chan struct{} { return w.ready }

// Next returns the changes that are withheld after these.
func (w *Withheld) Next() *Withheld { return w.next }

// Gap returns the changes that lie in a range, if there are any.
func (w *Withheld) Gap(r *WatchedRange) (g Gap, found bool) {
	t := w.touched[r]
	if t == nil {
		return g, false
	}
	return Gap{From: t.first, Last: w.last, touch: t, events: w.events}, true
}

// withhold tells the streams of the changes up to a revision. events is nil if they are too many to
// keep. The caller holds mu.
func (f *Fanout) withhold(last int64, s *survey, events []*mvccpb.Event) {
	w := f.coming
	f.coming = newWithheld()
	w.last, w.touched, w.next = last, s.touched, f.coming
	if events != nil {
		w.events = f.keep(events)
	}
	close(w.ready)
}

// sharedEvents is the one copy of withheld events. Only streams keep it in memory.
type sharedEvents struct {
	atomic.Pointer[[]*mvccpb.Event] // nil once newer events need the room
}

type keptEvents struct {
	events weak.Pointer[sharedEvents]
	bytes  int64
}

// keep shares events. It takes older events away from slow streams once the newer ones fill the room.
// So the events of one revision stay even if they exceed the room: their commit had that memory.
func (f *Fanout) keep(events []*mvccpb.Event) *sharedEvents {
	shared := &sharedEvents{}
	shared.Store(&events)
	f.kept = slices.DeleteFunc(f.kept, func(k keptEvents) bool { return k.events.Value() == nil })
	f.kept = append(f.kept, keptEvents{weak.Make(shared), EventBytes(events)})
	var newer int64
	for _, k := range f.kept[1:] {
		newer += k.bytes
	}
	for newer > f.room {
		if oldest := f.kept[0].events.Value(); oldest != nil {
			oldest.Store(nil)
		}
		f.kept = f.kept[1:]
		newer -= f.kept[0].bytes
	}
	return shared
}

// EventBytes is about how much memory events take.
func EventBytes(events []*mvccpb.Event) (n int64) {
	for _, e := range events {
		n += KeyBytes(e.Kv) + KeyOverhead
	}
	return n
}

// Gap is the withheld changes of one range, in the revisions From to Last.
type Gap struct {
	From, Last int64
	touch      *touch
	events     *sharedEvents
}

// LastOf returns the revision of the last put or the last deletion, or 0.
func (g Gap) LastOf(kind mvccpb.Event_EventType) int64 { return g.touch.last[kind] }

// Read is Reader.History for the gap, and needs no history. The part is empty and its Last is 0 if the
// events are not in memory. A part that is not paid only says how many Bytes it needs.
func (g Gap) Read(call Call, key, end []byte) (part HistoryPart, paid bool) {
	if g.events == nil {
		return part, true
	}
	all := g.events.Load()
	if all == nil {
		return part, true
	}
	events := (*all)[g.touch.begin:g.touch.end]
	events = events[sort.Search(len(events), func(i int) bool { return events[i].Kv.ModRevision >= g.From }):]
	part.Last = g.Last
	covered := 0
	for i, e := range events {
		if part.Bytes >= ShortBatch && e.Kv.ModRevision != events[i-1].Kv.ModRevision {
			events, part.Last = events[:i], events[i-1].Kv.ModRevision
			break
		}
		if covers(key, end, e.Kv.Key) {
			part.Bytes += KeyBytes(e.Kv) + KeyOverhead
			covered++
		}
	}
	if part.Bytes > 0 && !call.TryReserve(part.Bytes) {
		return part, false
	}
	part.Events = make([]*mvccpb.Event, 0, covered)
	for _, e := range events {
		if covers(key, end, e.Kv.Key) {
			part.Events = append(part.Events, e)
		}
	}
	return part, true
}
