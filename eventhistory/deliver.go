package eventhistory

import "strings"

// Notify tells those who wait of everything that was published since the last call. The mutex is free again when they
// are woken, so that they do not all queue up for it.
func (h *Hub) Notify() {
	h.mu.Lock()
	h.deliverPending()
	h.releaseOverflow()
	h.mu.Unlock()
	for _, w := range h.woken {
		w.signal()
	}
	clear(h.woken)
	h.woken = h.woken[:0]
}

func (w *Watcher) signal() {
	if w.wake != nil {
		w.wake()
	}
}

func (h *Hub) deliverPending() {
	for i := range h.pending {
		h.deliver(&h.pending[i])
	}
	clear(h.pending)
	h.pending = h.pending[:0]
}

// deliver hands an event to the parked watchers that it is for: docs/dev/spec/keys.md, section 15.2. The rules
// exclude each other: the removed paths lie below the key, the others on the way to it.
func (h *Hub) deliver(s *slot) {
	key := s.event.Node.Key
	hidden := strings.LastIndex(key, "/_")
	p, rest := &h.root, key
	for p != nil && rest != "" {
		if above := len(key) - len(rest); hidden < above {
			h.handAll(&p.recursive, s.event)
		}
		h.handAll(&p.withHidden, s.event)
		var name string
		name, rest = element(rest)
		p = p.child(name)
	}
	h.handPoint(p, s.event)
	for _, path := range s.removed {
		h.handPoint(h.root.find(path), s.event)
	}
}

func (h *Hub) handPoint(p *point, e *Event) {
	if p != nil {
		h.handAll(&p.plain, e)
		h.handAll(&p.recursive, e)
		h.handAll(&p.withHidden, e)
	}
}

func (h *Hub) handAll(l *list, e *Event) {
	for p := l.head; p != nil; {
		next := p.next
		if w := p.watcher; e.Index() >= w.from && e.Index() != w.handed {
			h.hand(w, e)
		}
		p = next
	}
}

// hand gives a parked watcher an event. That is all a one-shot watcher wants. A stream stays parked as long as it takes
// each event before the next one comes; when it does not, it goes on from the window.
func (h *Hub) hand(w *Watcher, e *Event) {
	w.handed = e.Index()
	if !w.event.CompareAndSwap(nil, e) {
		h.unpark(w)
		w.from = e.Index()
		return // it was woken for the event that it has and looks again after that one
	}
	if !w.stream {
		h.unregister(w)
	}
	h.woken = append(h.woken, w)
}

// advance looks for the next event of a watcher that was handed none, and parks one that has seen all there is. Without an
// event or an error the watcher is parked. The first search of a million events takes a tenth of a second. The mutex is free
// between two searches, so that nobody waits that long to publish.
func (h *Hub) advance(w *Watcher) (*Event, error) {
	for {
		h.mu.Lock()
		e, more, err := h.search(w)
		h.mu.Unlock()
		if !more {
			return e, err
		}
	}
}

// search looks at the next searchLimit events of the window, under the hub's mutex. more says that there are others to look at.
func (h *Hub) search(w *Watcher) (e *Event, more bool, err error) {
	if e := w.take(); e != nil {
		return e, false, nil
	}
	if h.stopped {
		h.end(w, ErrStopped)
	}
	passed := w.from < h.oldestKept() || max(w.from, w.accepted+1) < h.liveFrom
	if w.err == nil && !w.parked && passed {
		h.end(w, ErrCleared)
	}
	if w.err != nil || w.parked {
		return nil, false, w.err
	}
	for range h.searchLimit {
		if w.from > h.window.last {
			h.park(w)
			return nil, false, nil
		}
		skipped, added := h.window.skippable(w)
		if added {
			break // that was the work of one search
		}
		if skipped > 0 {
			w.from += skipped
			continue
		}
		s := h.kept(w.from)
		w.from++
		if s.matches(w) {
			h.found(w, s.event)
			return s.event, false, nil
		}
	}
	return nil, true, nil
}

// found gives a one-shot watcher the event that it has found in the window. It wants no other.
func (h *Hub) found(w *Watcher, e *Event) {
	if !w.stream {
		w.event.Store(e)
		h.unregister(w)
	}
}

// matches applies the rules for past events up to the index at which the watch was accepted, the live ones after it.
func (s *slot) matches(w *Watcher) bool {
	rule := s.matchesLive
	if s.event.Index() <= w.accepted {
		rule = s.matchesPast
	}
	if rule(&w.place) {
		return true
	}
	for i := range w.others {
		if rule(&w.others[i]) {
			return true
		}
	}
	return false
}

// park puts a watcher that has seen the whole window among those who wait.
func (h *Hub) park(w *Watcher) {
	w.from = max(w.from, h.window.last+1)
	w.parked = true
	h.parked++
	h.releaseOverflow()
	w.each(func(p *place) { p.list().push(p) })
}

func (h *Hub) unpark(w *Watcher) {
	if w.parked {
		w.parked = false
		h.parked--
		w.each(func(p *place) { p.list().remove(p) })
	}
}

func (p *place) list() *list {
	switch {
	case !p.recursive:
		return &p.point.plain
	case p.hidden:
		return &p.point.withHidden
	}
	return &p.point.recursive
}

// each calls visit for all places of a watcher.
func (w *Watcher) each(visit func(*place)) {
	visit(&w.place)
	for i := range w.others {
		visit(&w.others[i])
	}
}

// reached is the index up to which a parked watcher has been handed all that is for it. ok is false if there is
// something to look at.
func (h *Hub) reached(w *Watcher) (index uint64, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	index = h.window.last
	if len(h.pending) > 0 {
		index = h.pending[0].event.Index() - 1
	}
	return max(index, w.from-1), w.parked && w.event.Load() == nil
}

func (h *Hub) unregister(w *Watcher) {
	if w.point == nil {
		return
	}
	h.unpark(w)
	w.each(func(p *place) {
		p.point.unregister()
		p.point = nil
	})
	h.count--
	h.releaseOverflow()
}

// end makes sure that the watcher gets no further event. The first reason stays.
func (h *Hub) end(w *Watcher, reason error) {
	h.unregister(w)
	if w.err == nil {
		w.err = reason
		w.signal()
	}
}

// eachParked calls visit for every watcher that waits, once for each of its places.
func (h *Hub) eachParked(visit func(*Watcher)) {
	h.root.each(func(p *point) {
		for _, l := range []*list{&p.plain, &p.recursive, &p.withHidden} {
			for p := l.head; p != nil; {
				next := p.next
				visit(p.watcher)
				p = next
			}
		}
	})
}
