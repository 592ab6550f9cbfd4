package ports

import (
	"bytes"
	"io"
	"sync"
	"sync/atomic"
)

const (
	// recordBytes is the most that TLS puts into one record.
	recordBytes = 16 << 10
	// maxJoined bounds what is held back. gRPC writes no more at a time.
	maxJoined = 2 * recordBytes
)

var joinBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// recordJoiner gives the TLS records of one write to the socket together. Package tls makes a system
// call for each, and wakes the client each time.
type recordJoiner struct {
	holding atomic.Bool
	held    *bytes.Buffer // guarded by the lock under which TLS writes
}

// write writes to a TLS connection, which hands its records to j.pass. One goroutine at a time calls it.
func (j *recordJoiner) write(secure io.Writer, p []byte) (int, error) {
	if len(p) <= recordBytes {
		return secure.Write(p)
	}
	j.holding.Store(true)
	first, err := secure.Write(p[:len(p)-recordBytes])
	j.holding.Store(false)
	if err != nil {
		return first, err
	}
	last, err := secure.Write(p[first:])
	return first + last, err
}

// pass sends a record after those that are held, or holds it too.
func (j *recordJoiner) pass(record []byte, send func([]byte) (int, error)) (int, error) {
	holding := j.holding.Load()
	if j.held == nil {
		if !holding {
			return send(record)
		}
		j.held = joinBuffers.Get().(*bytes.Buffer)
	}
	if j.held.Write(record); holding && j.held.Len() < maxJoined {
		return len(record), nil
	}
	n, err := send(j.held.Bytes())
	unsent := j.held.Len() - n
	j.held.Reset()
	joinBuffers.Put(j.held)
	j.held = nil
	return max(0, len(record)-unsent), err
}
