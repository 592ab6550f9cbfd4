package budget

import (
	"slices"
	"time"

	"pando/internal/network/httpconn"
)

// WhyAborted is the reason that the log gives for the end of a stalled write.
const WhyAborted = "its stalled or very slow download holds up another download or a defragmentation"

// queueWrite is a write to a client by a request that has a place.
type queueWrite struct {
	abort func()
	ended bool // guarded by Queue.mu
}

// Writing is called before a request that has a place writes to its client. The caller calls done
// after the write. A write has stalled once it has taken httpconn.PaceTimeout. If another request needs the
// place then, the Queue calls abort, which has to make the write fail and must not block. abort is
// never called after done has returned.
func (q *Queue) Writing(abort func()) (done func()) {
	w := &queueWrite{abort: abort}
	timer := time.AfterFunc(httpconn.PaceTimeout, func() { q.noteStalled(w) })
	return func() {
		timer.Stop()
		q.mu.Lock()
		defer q.mu.Unlock()
		w.ended = true
		q.stalled = slices.DeleteFunc(q.stalled, func(other *queueWrite) bool { return other == w })
	}
}

func (q *Queue) noteStalled(w *queueWrite) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if w.ended {
		return
	}
	q.stalled = append(q.stalled, w)
	if q.waiting > 0 {
		q.abortOldest()
	}
}

// AbortStalled aborts all writes that have stalled.
func (q *Queue) AbortStalled() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.stalled) > 0 {
		q.abortOldest()
	}
}

func (q *Queue) abortOldest() {
	q.stalled[0].abort()
	q.stalled = slices.Delete(q.stalled, 0, 1)
}
