package budget

import "runtime/metrics"

// LiveHeap is how many bytes the last garbage collection has found in use. It is for Options.Heap.
func LiveHeap() int64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// measure updates what the process holds besides its clients' memory. It comes before each change
// of a large hold, so a new figure of the heap meets the charges of its own time. Charged memory
// may not be allocated yet. So the figure gives only a range, and the estimate moves into it.
func (b *Budget) measure() {
	if heap := b.options.Heap(); heap != b.heap {
		b.heap, b.resident = heap, min(max(b.resident, heap-b.memory), heap)
	}
}

// room is what all clients may hold beside the keys, the events and the log. An eighth of the
// process is left for garbage. Clients get an eighth or leastRoom even in a process that is full.
func (b *Budget) room() int64 {
	eighth := b.options.Process / 8
	return max(b.options.Process-eighth-b.resident, eighth, leastRoom)
}
