package eventhistory

import (
	"container/heap"
	"iter"
	"slices"
	"sort"
)

// Collect reads the events of a snapshot, which come in any order. It returns the newest ones that
// the window has room for, oldest first, and never holds more. The hub drops its own oldest events
// meanwhile, so that both histories together stay within the bound in bytes.
func (h *Hub) Collect(events iter.Seq[*Event]) []*Event {
	var kept byIndex
	var bytes int64
	capacity, maxBytes := h.Capacity(), h.maxBytes.Load()
	for e := range events {
		heap.Push(&kept, e.forHistory())
		bytes += e.Memory()
		for len(kept) > capacity || bytes > maxBytes && len(kept) > 1 {
			bytes -= heap.Pop(&kept).(*Event).Memory()
		}
		h.mu.Lock()
		h.shrink(maxBytes - bytes)
		h.mu.Unlock()
	}
	sort.Sort(&kept)
	return kept
}

// byIndex is a heap with the oldest event on top.
type byIndex []*Event

// Len implements heap.Interface.
func (b *byIndex) Len() int { return len(*b) }

// Less implements heap.Interface.
func (b *byIndex) Less(i, j int) bool { return (*b)[i].Index() < (*b)[j].Index() }

// Swap implements heap.Interface.
func (b *byIndex) Swap(i, j int) { (*b)[i], (*b)[j] = (*b)[j], (*b)[i] }

// Push implements heap.Interface.
func (b *byIndex) Push(e any) { *b = append(*b, e.(*Event)) }

// Pop implements heap.Interface.
func (b *byIndex) Pop() any {
	last := len(*b) - 1
	e := (*b)[last]
	*b = slices.Delete(*b, last, last+1)
	return e
}
