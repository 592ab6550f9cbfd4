package transport

import (
	"maps"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A follower repeats a batch of proposals until it has applied it (raft/forwarding.go). On a narrow
// link the copies would queue faster than they leave, and every later write would wait behind them.
// So a copy is dropped while an earlier one is on its way. That is safe, because the network may drop
// it too, and it ends, because a connection without progress is closed.

const (
	// perByte is the time that a byte takes there and back at 4 Mbit/s.
	perByte = 4 * time.Microsecond
	// unseen allows for the buffers of proxies and of rafthttp, in which a copy seems to have arrived.
	unseen = time.Second
)

// batches are the proposals that were sent to one peer, and that their sender still waits for.
type batches struct {
	mu            sync.Mutex
	term, process uint64
	oldest        uint64
	sent          map[uint64]sentBatch // by number
}

// sentBatch describes the last copy of a batch.
type sentBatch struct {
	copies int
	queued time.Time
	seen   time.Time // when it was last known to be on its way
	stream *stream   // nil if rafthttp has taken it
	end    int64     // its position there
}

// pause is how long the next copy waits after this one has left, because the entries still have to
// come back. A leader with a full queue drops batches, so the pause is long only for a large batch
// that was seen to travel slowly. An ordinary write waits less than a tick.
func (s sentBatch) pause(bytes int) time.Duration {
	wayBack := max(2*s.seen.Sub(s.queued), time.Duration(min(s.copies, 2))*unseen)
	return min(wayBack, time.Duration(bytes)*perByte)
}

// isBatch reports whether m may be repeated. A proposal for an etcd has no term, and is sent once.
func isBatch(m *raftpb.Message) bool { return m.GetType() == raftpb.MsgProp && m.GetTerm() != 0 }

// underWay reports whether an earlier copy makes m needless for now.
func (b *batches) underWay(m *raftpb.Message) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.forgetBefore(m)
	last, repeated := b.sent[m.GetIndex()]
	if !repeated {
		return false
	}
	if last.stream != nil {
		carried, open := last.stream.carries(last.end)
		if !open {
			return false
		}
		if carried {
			last.seen = time.Now()
			b.sent[m.GetIndex()] = last
			return true
		}
	}
	return time.Since(last.seen) < last.pause(proto.Size(m))
}

// forgetBefore drops the batches that the sender of m no longer waits for. It needs the lock.
func (b *batches) forgetBefore(m *raftpb.Message) {
	if m.GetTerm() != b.term || m.GetLogTerm() != b.process {
		b.term, b.process, b.sent = m.GetTerm(), m.GetLogTerm(), map[uint64]sentBatch{}
	}
	if m.GetCommit() != b.oldest {
		b.oldest = m.GetCommit()
		maps.DeleteFunc(b.sent, func(number uint64, _ sentBatch) bool { return number < b.oldest })
	}
}

// note records a copy that underWay has let through. s is the stream that has taken it, or nil.
func (b *batches) note(m *raftpb.Message, s *stream) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	last := sentBatch{copies: b.sent[m.GetIndex()].copies + 1, queued: now, seen: now, stream: s}
	if s != nil {
		last.end = s.position()
	}
	b.sent[m.GetIndex()] = last
}

// sendBatch sends a batch, unless a copy is on its way.
func (t *Transport) sendBatch(p *peer, m *raftpb.Message) {
	switch {
	case p.batches.underWay(m):
	case t.sendAlong(p, m):
		p.batches.note(m, t.held.streamTo(m.GetTo()))
	default:
		p.batches.note(m, nil)
		t.raft.Send([]*raftpb.Message{m})
	}
}
