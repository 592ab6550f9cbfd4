package transport

import (
	"bufio"
	"net/http"
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"pando/internal/wait"
)

var errBusy = &refusal{status: http.StatusServiceUnavailable, body: "another snapshot is being received"}

// snapshotSlot lets one snapshot be received at a time. Its sender may vanish without closing the
// connection, and the next leader may need this member for a quorum. So a snapshot of a later term
// ends the one under way. Another attempt in the same term ends it only if it has stalled.
type snapshotSlot struct {
	mu     sync.Mutex
	holder *transfer // nil if the slot is free
}

// transfer is a snapshot that is being received.
type transfer struct {
	term uint64
	body *body
	done chan struct{} // release closes it
}

// acquire takes the slot, once a transfer that it supersedes has released it. If it returns true,
// release follows.
func (s *snapshotSlot) acquire(term uint64, in *body, election time.Duration) bool {
	mine := &transfer{term: term, body: in, done: make(chan struct{})}
	for other := s.offer(mine); other != mine; other = s.offer(mine) {
		stalled := other.body.stalledFor() > wait.Stretch(ackTimeout, election)
		if term < other.term || term == other.term && !stalled {
			return false
		}
		other.body.cancel()
		if !wait.For(in.ctx, other.done) {
			return false
		}
	}
	return true
}

// offer gives a free slot to a transfer, and returns the holder.
func (s *snapshotSlot) offer(t *transfer) *transfer {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.holder == nil {
		s.holder = t
	}
	return s.holder
}

func (s *snapshotSlot) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.holder.done)
	s.holder = nil
}

// peekTerm returns the term of the message that begins at an offset, or 0. It consumes nothing: etcd
// puts its whole tree into the message, which may be read only with the slot.
func peekTerm(r *bufio.Reader, offset int) uint64 {
	const termField, maxHead = 4, 4 * 11 // type, receiver, sender and term, each with its tag
	head, _ := r.Peek(offset + maxHead)  // the next reader finds an early end
	head = head[min(offset, len(head)):]
	for {
		field, kind, size := protowire.ConsumeField(head)
		if size < 0 || kind != protowire.VarintType {
			return 0
		}
		if field == termField {
			term, _ := protowire.ConsumeVarint(head[1:])
			return term
		}
		head = head[size:]
	}
}
