package eventhistory

// overflow keeps events that have left the window, for the streams that were open when a large
// batch came. A batch is published at once, so even the fastest stream would lose its beginning.
// New watches never start in the overflow.
//
// It ends as soon as no watcher is behind, and at the latest when the batch and as many events
// again have left the window. It never holds more than twice the largest batch, and only what the
// window leaves of the bound in bytes. The steps in which many keys expire count as one batch.
type overflow struct {
	slots   []slot // the events just before the window's oldest
	bytes   int64  // of all slots
	limit   int    // of len(slots); 0 while there is no overflow
	until   uint64 // the index of the last event that it may take
	expired int    // the events of those steps so far
}

const (
	// minExpiryStep is how many keys have to expire in a batch for it to count as a step.
	minExpiryStep = 256
	// maxExpired bounds overflow.expired, for a hub that has no bound in bytes.
	maxExpired = 1 << 20
)

// extend prepares for a batch that the window is about to take. So many earlier events count as a
// part of it, because no watcher has been told of them yet.
func (o *overflow) extend(w *window, batch []Change, earlier int) {
	size, expired := earlier+len(batch), 0
	for _, c := range batch {
		if c.Event.Action == "expire" {
			expired++
		}
	}
	if expired >= minExpiryStep {
		o.expired = min(o.expired+size, maxExpired)
		size = max(size, o.expired)
	} else if size <= len(w.slots)/2 {
		return
	}
	o.limit = max(o.limit, 2*size)
	o.until = max(o.until, w.last+2*uint64(size))
}

// Congested reports whether a watcher is behind while more than half of the bound in bytes is used.
// Further large batches may then end a stream that keeps reading.
func (h *Hub) Congested() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	behind := h.parked < h.count || len(h.pending) > 0
	return behind && h.window.bytes+h.overflow.bytes > h.maxBytes.Load()/2
}

// save is offered each event that leaves the full window.
func (o *overflow) save(s slot) {
	switch {
	case o.limit == 0:
	case s.event.Index() > o.until:
		*o = overflow{}
	default:
		if len(o.slots) == o.limit {
			o.dropOldest()
		}
		o.slots = append(o.slots, s)
		o.bytes += s.bytes
	}
}

func (o *overflow) dropOldest() {
	o.bytes -= o.slots[0].bytes
	o.slots[0] = slot{}
	o.slots = o.slots[1:]
}

// oldestKept is the first index that a watcher which is behind can still get.
func (h *Hub) oldestKept() uint64 { return h.window.oldest - uint64(len(h.overflow.slots)) }

// kept returns the event of an index from oldestKept on.
func (h *Hub) kept(index uint64) *slot {
	if index < h.window.oldest {
		return &h.overflow.slots[index-h.oldestKept()]
	}
	return h.window.at(index)
}

// releaseOverflow ends the overflow if every watcher has seen it.
func (h *Hub) releaseOverflow() {
	if h.overflow.limit > 0 && h.parked == h.count && len(h.pending) == 0 {
		h.overflow = overflow{}
	}
}
