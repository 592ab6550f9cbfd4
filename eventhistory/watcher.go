package eventhistory

import (
	"errors"
	"sync/atomic"
)

// Target is a path that is watched, with what is below it if it is recursive.
type Target struct {
	Path      string
	Recursive bool
	// Hidden makes a recursive watch get the live events of hidden keys too.
	Hidden bool
}

// place is a target of a watcher in the tree of watched paths. But for the target it belongs to the hub's mutex.
type place struct {
	path       string
	recursive  bool
	hidden     bool
	watcher    *Watcher
	point      *point // where the watcher is registered; nil when it no longer is
	prev, next *place // in one of the point's lists, while the watcher is parked
}

func placeOf(t Target, w *Watcher) place {
	return place{path: t.Path, recursive: t.Recursive, hidden: t.Hidden && t.Recursive, watcher: w}
}

// Watcher is one client's wait for events. One goroutine uses it; it has to be closed.
type Watcher struct {
	place            // of the first target; most have no other
	others   []place // never grows
	hub      *Hub
	stream   bool
	accepted uint64

	// event has been handed over and not been taken yet. It is set under the hub's mutex and taken without.
	event atomic.Pointer[Event]
	// wake is called when there may be an event. It may be nil.
	wake func()

	// The rest belongs to the hub's mutex.

	parked bool
	// handed is the index of the last event that the watcher was handed: one that is for several targets comes once.
	handed uint64
	// from is the first index that the watcher wants: of those to come while it is parked, of those in the window
	// while it is behind.
	from uint64
	// err is why there will be no further event.
	err error
}

var (
	// ErrCleared ends a watch whose next event may have left the window before it could be handed over: a stream that
	// was too slow, or any watch when a snapshot was installed that does not reach back far enough.
	ErrCleared = errors.New("the history that this watch has still to see has been cleared")
	// ErrStopped ends every watch when the server stops.
	ErrStopped = errors.New("the server is stopping")
)

// StartIndex is the etcd index at which the watch was accepted, what its X-Etcd-Index says.
func (w *Watcher) StartIndex() uint64 { return w.accepted }

// Poll returns the event of a one-shot watcher, or the next one of a stream, if there is one already; nil without an error if
// there is none yet. The errors are ErrCleared and ErrStopped.
func (w *Watcher) Poll() (*Event, error) {
	if e := w.take(); e != nil {
		return e, nil
	}
	return w.hub.advance(w)
}

// Reached is Poll for a watcher that has to know how far it has come: without an event it returns the index up to which
// there is none. Whoever watches from the next one on misses nothing.
func (w *Watcher) Reached() (e *Event, index uint64, err error) {
	for {
		if e, err = w.Poll(); e != nil || err != nil {
			return e, 0, err
		}
		if index, ok := w.hub.reached(w); ok {
			return nil, index, nil
		}
	}
}

func (w *Watcher) take() *Event {
	if w.stream {
		return w.event.Swap(nil)
	}
	return w.event.Load()
}

// Close ends the watch and frees what it held, in constant time. It may be repeated.
func (w *Watcher) Close() {
	if !w.stream && w.event.Load() != nil {
		return // a one-shot watcher that has its event holds nothing
	}
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	w.hub.end(w, ErrStopped)
}
