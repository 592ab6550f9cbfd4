package httpconn

import "time"

// This file decides how long a client may take to read a long response.
//
// A server cannot see a client read. It sees only that the buffers between them take more bytes, and
// the buffers do so in steps of 100 KB or more. So a write has no fixed timeout. Instead, the bytes
// that were written earlier earn the client the time that it needs to read them.

const (
	// PacePiece is how many bytes a client has to read in each PaceTimeout, on average.
	PacePiece = 32 << 10
	// PaceTimeout is the time for a PacePiece. No write gets less.
	PaceTimeout = 30 * time.Second
	// MaxSavedTimeouts is how many timeouts a client can save up. It bounds the wait for a client that has
	// stopped reading. It has to cover a proxy, whose receive buffer frees half a megabyte at a time.
	MaxSavedTimeouts = 30
	// MaxUnsent is how many unsent bytes the socket of a paced response may hold. Without that limit,
	// Linux buffers 4 MB, and wakes the writer only when a third of the buffer is free.
	MaxUnsent = 2 * PacePiece
)

// Pace gives the writes of one response their deadlines. The zero Pace is ready for use.
type Pace struct {
	due time.Time // when the slowest acceptable client has read all bytes so far
}

// Next returns the deadline for writing n more bytes. timeout is Timeout, except in tests.
func (s *Pace) Next(n int, timeout time.Duration) time.Time {
	now := time.Now()
	saved := max(0, s.due.Sub(now))
	earned := timeout * time.Duration(min(n, MaxSavedTimeouts*PacePiece)) / PacePiece
	allowed := min(saved+earned, MaxSavedTimeouts*timeout)
	s.due = now.Add(allowed)
	return now.Add(max(allowed, timeout))
}
