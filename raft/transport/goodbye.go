package transport

import (
	"encoding/binary"
	"errors"
	"io"
	"math"
	"strings"
	"time"
	"unicode"

	"pando/internal/wait"
)

// A member that stops ends its presence connections with a goodbye, so that its peers can tell a
// stop from a crash. If an error has stopped the member, that text follows the goodbye. Peers up to
// version 1.8.0 ignore the text. Only the log depends on any of this.

const (
	// goodbyeHeader promises a goodbye, in the answer that opens a presence connection.
	goodbyeHeader = "X-Pando-Goodbye"
	// goodbye takes the place of a message's length. Up to version 1.2.0, a peer finds that too
	// long and closes the connection, as it would have a moment later.
	goodbye = math.MaxInt32
	// goodbyeTimeout is how long a peer that does not read can delay a stop.
	goodbyeTimeout = time.Second
	// maxFailure bounds the text after a goodbye, in bytes.
	maxFailure = 400
)

var errTurnedAway = errors.New("the peer runs, and refuses the connection")

// goodbyeError ends the messages of a peer that stops. failure is empty after a clean stop.
type goodbyeError struct{ failure string }

func (goodbyeError) Error() string { return "the peer has stopped" }

// readGoodbye reads the text after a goodbye, and makes it safe to print.
func readGoodbye(in io.Reader) goodbyeError {
	text, _ := io.ReadAll(io.LimitReader(in, maxFailure)) // the peer has stopped, however its connection ends
	words := strings.FieldsFunc(strings.ToValidUTF8(string(text), "?"), func(c rune) bool { return !unicode.IsPrint(c) })
	return goodbyeError{strings.Join(words, " ")}
}

// sayGoodbye makes serve return once the pending messages and a goodbye are written.
func (s *stream) sayGoodbye(failure string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending, s.leaving = binary.LittleEndian.AppendUint32(s.pending, goodbye), true
	s.pending = append(s.pending, failure[:min(len(failure), maxFailure)]...)
	_ = s.conn.SetReadDeadline(time.Now().Add(goodbyeTimeout)) // it fails only if serve ends anyway
	wait.Signal(s.wake)
}

// OwesGoodbye reports whether a peer has promised to announce its stop, and has not stopped or crashed
// since. Neither etcd nor Pando up to 1.2.0 makes that promise.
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

func (t *Transport) noteGoodbye(id uint64, failure string) {
	t.expectGoodbye(id, false)
	t.cfg.Left(id, false, failure)
}

// noteCrash is given the reason why a broken presence connection could not be replaced.
func (t *Transport) noteCrash(id uint64, err error) {
	if noRoute(err) {
		return // that says nothing about the process
	}
	crashed := t.OwesGoodbye(id) && !errors.Is(err, errTurnedAway)
	t.expectGoodbye(id, false)
	if crashed {
		t.cfg.Left(id, true, "")
	}
}
