package transport

import (
	"encoding/binary"
	"errors"
	"math"
	"syscall"
	"time"
)

// A member that stops ends its presence connections with a goodbye, so that its peers can tell a
// stop from a crash. Only the log depends on that.

const (
	// goodbyeHeader promises a goodbye, in the answer that opens a presence connection.
	goodbyeHeader = "X-Pando-Goodbye"
	// goodbye takes the place of a message's length. Up to version 1.2.0, a peer finds that too
	// long and closes the connection, as it would have a moment later.
	goodbye = math.MaxInt32
	// goodbyeTimeout is how long a peer that does not read can delay a stop.
	goodbyeTimeout = time.Second
)

var (
	errGoodbye    = errors.New("the peer has stopped")
	errTurnedAway = errors.New("the peer runs, and refuses the connection")
)

// sayGoodbye makes serve return once the pending messages and a goodbye are written.
func (s *stream) sayGoodbye() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending, s.leaving = binary.LittleEndian.AppendUint32(s.pending, goodbye), true
	_ = s.conn.SetReadDeadline(time.Now().Add(goodbyeTimeout)) // it fails only if serve ends anyway
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// OwesGoodbye reports whether a peer has promised to announce its stop, and Config.Left has not been
// called since. Neither etcd nor Pando up to 1.2.0 makes that promise.
func (t *Transport) OwesGoodbye(id uint64) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	p := t.peers[id]
	return p != nil && p.owesGoodbye.Load()
}

func (t *Transport) expectGoodbye(id uint64, expected bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if p := t.peers[id]; p != nil {
		p.owesGoodbye.Store(expected)
	}
}

// noteCrash is given the reason why a broken presence connection could not be replaced.
func (t *Transport) noteCrash(id uint64, err error) {
	if errors.Is(err, syscall.ENETUNREACH) || errors.Is(err, syscall.EHOSTUNREACH) {
		return // that says nothing about the process
	}
	crashed := t.OwesGoodbye(id) && !errors.Is(err, errTurnedAway)
	t.expectGoodbye(id, false)
	if crashed {
		t.cfg.Left(id, true)
	}
}
