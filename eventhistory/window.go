package eventhistory

// window is the ring of the last events. Indexes are consecutive, so the event of index i is in slot i modulo the size.
type window struct {
	slots []slot
	// oldest and last are the indexes of the first and the last event that are kept; oldest is last+1 when there is none.
	oldest, last uint64
	bytes        int64 // of all slots
	// block is a power of two. A block of so many events begins at each multiple of it.
	block uint64
	// filters have the whole blocks that were searched. Their keys come from filterStart.
	filters map[uint64]*filter
}

type slot struct {
	event *Event
	// removed holds, in order, the paths below a removed directory that were watched when it was removed and existed:
	// streams that read the event later have to know.
	removed []string
	bytes   int64 // the memory of both
}

func newSlot(e *Event, removed []string) slot {
	const stringHeader = 16
	s := slot{event: e.forHistory(), removed: removed, bytes: e.Memory()}
	for _, path := range removed {
		s.bytes += int64(stringHeader + len(path))
	}
	return s
}

func newWindow(capacity int, block, last uint64) window {
	return window{slots: make([]slot, max(capacity, 1)), oldest: last + 1, last: last,
		block: block, filters: map[uint64]*filter{}}
}

func (w *window) at(index uint64) *slot { return &w.slots[index%uint64(len(w.slots))] }

func (w *window) len() int { return int(w.last + 1 - w.oldest) }

func (w *window) beginsBlock(index uint64) bool { return index&(w.block-1) == 0 }

// filterStart returns the first index of the blocks that share a filter with an index.
func (w *window) filterStart(index uint64) uint64 { return index &^ (blocksPerFilter*w.block - 1) }

// push adds the next event to a window that is not full.
func (w *window) push(s slot) {
	w.last++
	w.bytes += s.bytes
	*w.at(w.last) = s
}

// pop takes the oldest event out of a window that is not empty.
func (w *window) pop() (s slot) {
	oldest := w.at(w.oldest)
	s, *oldest = *oldest, slot{}
	if start := w.filterStart(w.oldest); start != w.filterStart(w.oldest+1) {
		delete(w.filters, start)
	}
	w.oldest++
	w.bytes -= s.bytes
	return s
}

// restart empties the window. Its next event has that index.
func (w *window) restart(index uint64) {
	for w.len() > 0 {
		w.pop()
	}
	clear(w.filters)
	w.oldest, w.last = index, index-1
}

// consecutive returns the longest run of events that ends with index last and has no gap; a window may hold nothing else.
func consecutive(events []*Event, last uint64) []*Event {
	from := len(events)
	for from > 0 && events[from-1].Index() == last {
		from--
		last--
	}
	return events[from:]
}
