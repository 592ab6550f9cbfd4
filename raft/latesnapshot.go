package raft

// A snapshot repeats the recent events, each with two values, although the log has just stored those
// values. But a start replays the log after the snapshot, which refills the history. So a snapshot
// needs only the events that the live history still has when the snapshot is written. An image with a
// heavy history therefore waits in memory, until later events have replaced its own.

// History is the part of an image that holds recent events. An image need not have one. Whoever
// applies calls these methods, between batches and before the image is written.
type History interface {
	// Trim drops the events that have left the live history. It returns the bytes of the remaining events.
	Trim() (left int64)
	// Live returns the bytes of the events in the live history.
	Live() int64
	// Pinned is about how many bytes of replaced keys only the image keeps in memory.
	Pinned() int64
}

const (
	// heavyHistory is how many bytes of events make a snapshot wait. The history of a host with
	// 128 MiB of memory is smaller.
	heavyHistory = 17 << 20
	// lightHistory is how many bytes of events are not worth waiting for any longer.
	lightHistory = 2 << 20
)

// lateSnapshot is a snapshot whose image has been taken, and is not being written yet. It delays no
// write. Nothing depends on it, so it can be discarded at any time.
type lateSnapshot struct {
	job     snapshotJob
	history History
	weight  int64 // the bytes of the image's events when it was taken
	dueAt   int64 // the uncovered log at that time, and at most snapshotter.memory
}

// postpone makes a snapshot wait if its history is heavy, and reports whether it did.
func (s *snapshotter) postpone(j snapshotJob) bool {
	history, ok := j.image.(History)
	if !ok || j.asked {
		return false
	}
	weight := history.Trim()
	if weight <= heavyHistory {
		return false
	}
	s.late.Store(&lateSnapshot{job: j, history: history, weight: weight, dueAt: min(s.uncovered(j.entries), s.memory)})
	return true
}

// endsWait reports whether it is time to write a late snapshot. So many entries have been applied
// since the last snapshot that was written.
func (s *snapshotter) endsWait(late *lateSnapshot, entries uint64) bool {
	count := s.n.cfg.SnapshotCount
	switch {
	case late.history.Trim() <= lightHistory:
		return true
	case count > 0 && entries-late.job.entries >= count:
		return true // the operator wants the next snapshot now
	case s.uncovered(entries) >= late.dueAt+min(late.history.Live(), s.lateLog):
		// Entries that make events add at least their own size to the live history, until they replace its
		// oldest events. So this log makes few events, or a start has no memory for a longer one.
		return true
	default:
		return late.history.Pinned() > late.weight
	}
}
