package proxy

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"pando/httpapi/framing"
	"pando/internal/network/httpconn"
)

const (
	// paceTimeout is how long a client may take for each paceBytes of a body, and for each piece of an answer, as on a
	// member's port.
	paceTimeout = httpconn.PaceTimeout
	paceBytes   = httpconn.PacePiece
)

// pacedBody gives a client a deadline for each piece of its body. After the last the connection may be silent for as
// long as it likes: a watch's body must not end the watch.
type pacedBody struct {
	io.ReadCloser
	pace time.Duration // for each piece
	left int           // of the piece

	mu sync.Mutex
	c  *http.ResponseController // nil after detach
}

func newPacedBody(w http.ResponseWriter, body io.ReadCloser, pace time.Duration) *pacedBody {
	b := &pacedBody{ReadCloser: body, c: http.NewResponseController(w), pace: pace, left: paceBytes}
	b.deadline(time.Now().Add(pace))
	return b
}

func (b *pacedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.left -= n
	switch {
	case err == io.EOF:
		b.deadline(time.Time{})
	case err == nil && b.left <= 0:
		b.left = paceBytes
		b.deadline(time.Now().Add(b.pace))
	}
	return n, err
}

// deadline does nothing on what is no connection.
func (b *pacedBody) deadline(t time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.c != nil {
		_ = b.c.SetReadDeadline(t)
	}
}

// detach is called before the handler returns. The transport may still be reading the body then, and
// the response writer of HTTP/2 panics if it is used after its handler.
func (b *pacedBody) detach() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.c = nil
}

// pacedWriter cuts a client that does not take what there is for it: otherwise it would hold two connections for ever.
// Between pieces nothing is timed.
type pacedWriter struct {
	http.ResponseWriter
	c        *http.ResponseController
	pace     time.Duration // for each piece
	schedule httpconn.Pace
}

func newPacedWriter(w http.ResponseWriter, pace time.Duration) *pacedWriter {
	return &pacedWriter{ResponseWriter: w, c: http.NewResponseController(w), pace: pace}
}

func (w *pacedWriter) Write(b []byte) (int, error) {
	defer w.timed(len(b))()
	return w.ResponseWriter.Write(b)
}

// FlushError is what http.ResponseController calls.
func (w *pacedWriter) FlushError() error {
	defer w.timed(0)()
	return w.c.Flush()
}

// Hijack keeps the pace for a WebSocket.
func (w *pacedWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, buffers, err := w.c.Hijack()
	return &pacedConn{Conn: c, pace: w.pace}, buffers, err
}

type pacedConn struct {
	net.Conn
	pace     time.Duration // for each piece
	schedule httpconn.Pace
}

func (c *pacedConn) Write(b []byte) (int, error) {
	if err := c.SetWriteDeadline(c.schedule.Next(len(b), c.pace)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// Unwrap lets http.ResponseController find the rest.
func (w *pacedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// timed sets the deadline for writing n bytes, and returns a function that clears the deadline.
func (w *pacedWriter) timed(n int) func() {
	w.allow(n)
	return func() { _ = w.c.SetWriteDeadline(time.Time{}) }
}

// Moved implements framing.Paced.
func (w *pacedWriter) Moved() { w.allow(paceBytes) }

// allow sets the deadline for n more bytes. Only connections support deadlines.
func (w *pacedWriter) allow(n int) { _ = w.c.SetWriteDeadline(w.schedule.Next(n, w.pace)) }

// Package framing finds this by type assertion.
var _ framing.Paced = (*pacedWriter)(nil)
