package eventhistory

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
)

// Hub is the window of past events and everybody who waits for the next one.
type Hub struct {
	mu       sync.Mutex
	window   window
	overflow overflow
	maxBytes atomic.Int64 // of window and overflow together
	// liveFrom is the first index that the live rules can judge. A snapshot may bring earlier events
	// back, but not the watched paths that they have removed.
	liveFrom uint64
	// root is the tree of watched paths.
	root point
	// pending are the events that were published, but not yet delivered by Notify.
	pending []slot
	// woken are the watchers that were handed an event and are still to be woken. Only the goroutine that applies touches it.
	woken  []*Watcher
	count  int    // of watchers that are registered
	parked int    // how many of them are parked; the others are behind
	asked  uint64 // watches, accepted or not
	// searchLimit is how many events of the window one search looks at. The hub is free for others between two searches.
	searchLimit int
	stopped     bool
}

// eventsPerSearch is the usual searchLimit. A search takes some ten microseconds.
const eventsPerSearch = 1000

// Change is an event on its way into the window.
type Change struct {
	Event *Event
	// Removed is the directory that the event took away, nil unless it removes one. It is walked during Publish only.
	Removed Subtree
}

// Subtree is a node that was removed with all that was below it.
type Subtree interface {
	// Child is the node of that name in a directory; nil if there was none, or if this is a file.
	Child(name string) Subtree
}

// ClearedError refuses a watch that asks for events older than the window: v2 error 401.
type ClearedError struct {
	// Oldest is the first index that can be asked for, Asked the one that was, Index the current etcd index.
	Oldest, Asked, Index uint64
}

// Error is the cause that the reply shows.
func (e *ClearedError) Error() string {
	return fmt.Sprintf("the requested history has been cleared [%d/%d]", e.Oldest, e.Asked)
}

// New returns an empty hub at index 0 that keeps the last capacity events. The keys API promises 1000.
// It also drops the oldest events while the Event.Memory of all is above maxBytes, but always keeps the newest.
func New(capacity int, maxBytes int64) *Hub {
	h := &Hub{window: newWindow(capacity, eventsPerBlock, 0), searchLimit: eventsPerSearch}
	h.maxBytes.Store(maxBytes)
	return h
}

// SetMaxBytes changes the bound in bytes, and drops the events that exceed the new bound.
func (h *Hub) SetMaxBytes(maxBytes int64) {
	if h.maxBytes.Swap(maxBytes) <= maxBytes {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.shrink(maxBytes)
}

// Publish adds a batch to the window and calls show, which makes the tree after the batch visible to readers. No watch is
// accepted or answered between the two. Those who wait are told by Notify. Show is called with the hub locked: it stores
// a pointer and calls nothing of the hub. It may be nil.
func (h *Hub) Publish(batch []Change, show func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.count > 0 {
		earlier := 0
		if len(h.pending) > 0 {
			earlier = int(h.window.last + 1 - h.pending[0].event.Index())
		}
		h.overflow.extend(&h.window, batch, earlier)
	}
	for _, c := range batch {
		h.append(c)
	}
	if show != nil {
		show()
	}
}

func (h *Hub) append(c Change) {
	var removed []string
	if c.Removed != nil && h.count > 0 {
		removed = h.root.removedBelow(c.Event.Node.Key, c.Removed)
	}
	s := newSlot(c.Event, removed)
	h.keep(s)
	if h.count > 0 && !c.Event.Refresh {
		h.pending = append(h.pending, s)
	}
}

// keep adds an event to the window. An index that does not follow the last one starts the window
// anew: what lies in between was lost, and a watcher has to be told so.
func (h *Hub) keep(s slot) {
	switch index := s.event.Index(); {
	case index != h.window.last+1:
		h.overflow = overflow{}
		h.window.restart(index)
	case h.window.len() == len(h.window.slots):
		h.overflow.save(h.window.pop())
	}
	h.window.push(s)
	h.shrink(h.maxBytes.Load())
}

// shrink drops the oldest events until the others fit into so many bytes, or one is left.
func (h *Hub) shrink(bytes int64) {
	for h.window.bytes+h.overflow.bytes > bytes && len(h.overflow.slots) > 0 {
		h.overflow.dropOldest()
	}
	for h.window.bytes > bytes && h.window.len() > 1 {
		h.window.pop()
	}
}

// Watch registers a watcher of targets, at least one; an event that is for several of them comes once. A waitIndex of 0 means from now on; one inside the window finds past events; one
// beyond the current index waits for it. One older than the window is answered with a *ClearedError, and any with
// ErrStopped when the hub has stopped.
//
// wake is called whenever Poll may have something to tell, from any goroutine, some of which have others waiting for them: it has to be
// quick, and calls nothing of the hub. It may be nil.
func (h *Hub) Watch(targets []Target, stream bool, waitIndex uint64, wake func()) (*Watcher, error) {
	w := &Watcher{hub: h, stream: stream, from: waitIndex, wake: wake}
	w.place = placeOf(targets[0], w)
	if len(targets) > 1 {
		w.others = make([]place, 0, len(targets)-1)
		seen := map[place]bool{w.place: true}
		for _, t := range targets[1:] {
			if p := placeOf(t, w); !seen[p] { // twice in one list, it could not be taken off it
				seen[p] = true
				w.others = append(w.others, p)
			}
		}
	}
	more, err := h.accept(w)
	if more {
		_, err = h.advance(w) // the watcher keeps what it finds
	}
	if errors.Is(err, ErrCleared) { // while it looked, as if it had come now
		oldest, last := h.Span()
		return nil, &ClearedError{Oldest: oldest, Asked: waitIndex, Index: last}
	}
	if err != nil {
		return nil, err
	}
	return w, nil
}

// accept registers a watcher, and parks it unless it is behind. A one-shot watcher that is behind
// searches the window once; more is as in search.
func (h *Hub) accept(w *Watcher) (more bool, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.asked++
	if h.stopped {
		return false, ErrStopped
	}
	w.accepted = h.window.last
	if w.from == 0 {
		w.from = w.accepted + 1
	}
	if w.from < h.window.oldest {
		return false, &ClearedError{Oldest: h.window.oldest, Asked: w.from, Index: w.accepted}
	}
	w.each(func(p *place) { p.point = h.root.register(p.path) })
	h.count++
	switch {
	case w.from > w.accepted:
		h.park(w)
	case !w.stream:
		_, more, err = h.search(w)
	}
	return more, err
}

// Len is the number of events in the window.
func (h *Hub) Len() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.window.len()
}

// Span returns the indexes of the first and the last event in the window. Without one, oldest is last+1.
func (h *Hub) Span() (oldest, last uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.window.oldest, h.window.last
}

// Bytes is the Event.Memory of all events in the window.
func (h *Hub) Bytes() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.window.bytes
}

// Asked is how many watches were asked for, refused ones too.
func (h *Hub) Asked() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.asked
}

// Capacity is the number of events that the window can hold.
func (h *Hub) Capacity() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.window.slots)
}

// Watchers is the number of clients who wait, and of streams.
func (h *Hub) Watchers() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.count
}

// Events returns the events of the window, oldest first, in a slice of the caller's own.
func (h *Hub) Events() []*Event {
	h.mu.Lock()
	defer h.mu.Unlock()
	events := make([]*Event, 0, h.window.len())
	for i := h.window.oldest; i <= h.window.last; i++ {
		events = append(events, h.window.at(i).event)
	}
	return events
}

// WakeAll wakes every watcher that waits, without an event, so that its owner can check for other
// reasons to end.
func (h *Hub) WakeAll() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.eachParked((*Watcher).signal)
}

// Stop ends all watches with ErrStopped, now and later. An event that was handed over before still comes first.
func (h *Hub) Stop() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stopped = true
	h.eachParked(func(w *Watcher) { w.signal() })
}
