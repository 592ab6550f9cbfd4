package httpserver

import (
	"errors"
	"io"
	"os"
	"time"

	"pando/internal/network/httpconn"
)

// bodyTurn is how long a connection keeps its place in Server.longBodies while it waits for its client.
const bodyTurn = 2 * time.Second

// errNoPlace says that no place in Server.longBodies became free within BodyTimeout.
var errNoPlace = errors.New("no memory for a long body")

// readBody reads until the buffer holds the whole request, which has the given length.
func (c *conn) readBody(length int) error {
	timeout := c.server.options.BodyTimeout
	err := c.fill(min(length, len(c.buf)), timeout)
	if err != nil || c.filled >= length {
		return err
	}
	if err := c.takePlace(); err != nil {
		return err
	}
	turn := min(bodyTurn, timeout)
	err = c.fill(length, turn)
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	// Most of a place's memory is for the handler, so a slow client can send the rest without a place.
	c.leavePlace()
	if err := c.fill(length, timeout-turn); err != nil {
		return err
	}
	return c.takePlace()
}

// fill reads until the buffer holds at least n bytes.
func (c *conn) fill(n int, timeout time.Duration) error {
	if c.filled < n {
		c.limitBody(timeout)
	}
	for c.filled < n {
		c.growBuffer(n)
		if err := c.readOnce(); err != nil {
			return err
		}
	}
	return nil
}

// takePlace waits for a place in Server.longBodies.
func (c *conn) takePlace() error {
	c.placed = c.server.admitLongBody()
	if !c.placed {
		return errNoPlace
	}
	return nil
}

// leavePlace gives back the connection's place in Server.longBodies, if it has one.
func (c *conn) leavePlace() {
	if c.placed {
		c.placed = false
		<-c.server.longBodies
	}
}

// growBuffer makes room for more of a body. The buffer grows with what has come, not with what was
// announced.
func (c *conn) growBuffer(used int) {
	if c.filled < len(c.buf) {
		return
	}
	bigger := make([]byte, min(2*len(c.buf), used))
	copy(bigger, c.buf)
	c.buf = bigger
}

// limitBody sets the deadline for the rest of a body.
func (c *conn) limitBody(timeout time.Duration) {
	_ = c.sock.SetReadDeadline(time.Now().Add(timeout))
	c.deadlineSet = time.Time{}
}

// dropBody completes a request whose body got no memory. It reads the rest of the body, because
// closing a connection with unread bytes would reset it, and the client would miss the refusal.
func (c *conn) dropBody(x *exchange, used int) nextStep {
	c.limitBody(c.server.options.BodyTimeout)
	_, err := io.CopyN(io.Discard, c.sock, int64(used-c.filled))
	if err != nil {
		return closeConn
	}
	x.request.Body, x.wantsClose = httpconn.DroppedBody{}, true
	x.request.RemoteAddr, x.request.TLS = c.remoteAddr, c.tlsState
	return nextRequest
}

// takeBody completes a request whose head and body are in the buffer.
func (c *conn) takeBody(x *exchange, head int) {
	if x.length > 0 {
		x.body.rest = string(c.buf[head : head+x.length])
		x.request.Body = &x.body
	}
	x.request.RemoteAddr, x.request.TLS = c.remoteAddr, c.tlsState
}

// body is the body of a request, which has been read completely.
type body struct{ rest string }

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	if b.rest == "" {
		return 0, io.EOF
	}
	n := copy(p, b.rest)
	b.rest = b.rest[n:]
	return n, nil
}

// Close implements io.Closer.
func (b *body) Close() error { return nil }

// Whole returns the rest of the body at once, without a copy. Handlers find it by a type assertion.
func (b *body) Whole() string {
	all := b.rest
	b.rest = ""
	return all
}
