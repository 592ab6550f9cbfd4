package httpserver

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"time"
)

const (
	// readBufferSize is the length of a connection's buffer. A request whose head is longer is not
	// plain.
	readBufferSize = 4 << 10
	// maxBody is the length of the longest body of a plain request.
	maxBody = 32 << 10
	// maxLineBreaks is how many bytes of line breaks are skipped after the body of a POST, as in
	// net/http: some old clients send a line break that Content-Length does not count.
	maxLineBreaks = 4
)

var (
	bufferPool = sync.Pool{New: func() any { return new([readBufferSize]byte) }}
	endOfHead  = []byte("\r\n\r\n")
)

// takeBuffer gives the connection a buffer, with what was read while it was parked.
func (c *conn) takeBuffer() {
	c.pooled = bufferPool.Get().(*[readBufferSize]byte)
	c.buf = c.pooled[:]
	c.filled = copy(c.buf, c.readAhead)
	c.readAhead = nil
	c.idleSince.Store(0)
	c.deadlineSet = time.Time{}
}

// releaseBuffer returns the buffer to the pool.
func (c *conn) releaseBuffer() {
	if c.pooled != nil {
		bufferPool.Put(c.pooled)
	}
	c.pooled, c.buf, c.filled = nil, nil, 0
}

// readReady reads what the poller has reported, without waiting: the deadline for the next request
// may have passed already.
func (c *conn) readReady() nextStep {
	n, err := c.readNow(c.buf)
	switch {
	case n > 0:
		c.filled = n
		return nextRequest
	case err != nil && isWouldBlock(err):
		return parkIdle
	}
	return closeConn
}

// readProtocol is all that a server without a poller reads. The receiver of the connection needs
// these bytes to tell HTTP/2, which begins with PRI, from HTTP/1.
func (c *conn) readProtocol() nextStep {
	for c.filled < len("PRI") {
		if err := c.readMoreHead(); err != nil {
			return c.afterReadError(err)
		}
	}
	return toNetHTTP
}

// readRequest reads one plain request. used is its length in the buffer.
func (c *conn) readRequest(x *exchange) (next nextStep, used int) {
	head := -1
	for searched := 0; head < 0; {
		c.skipLineBreaks()
		if head = c.headLength(searched); head >= 0 {
			break
		}
		if c.filled == len(c.buf) || c.filled > c.maxHead() || !x.mayBePlain(string(c.buf[:c.filled])) {
			return toNetHTTP, 0
		}
		searched = max(0, c.filled-len(endOfHead)+1)
		if err := c.readMoreHead(); err != nil {
			if c.filled == 0 && !c.deadlineSet.IsZero() && errors.Is(err, os.ErrDeadlineExceeded) {
				return parkIdle, 0
			}
			return c.afterReadError(err), 0
		}
	}
	if head > c.maxHead() || !x.parse(string(c.buf[:head])) {
		return toNetHTTP, 0
	}
	if elsewhere := c.server.options.Elsewhere; elsewhere != nil && elsewhere(x.url.Path) {
		return toNetHTTP, 0
	}
	used = head + x.length
	err := c.readBody(used)
	if errors.Is(err, errNoPlace) {
		return c.dropBody(x, used), c.filled
	}
	if err != nil {
		return c.afterReadError(err), 0
	}
	c.takeBody(x, head)
	return nextRequest, used
}

// skipLineBreaks drops line breaks after the body of a POST, which may come in pieces.
func (c *conn) skipLineBreaks() {
	if c.lineBreaks == 0 {
		return
	}
	n := 0
	for n < min(c.filled, int(c.lineBreaks)) && (c.buf[n] == '\r' || c.buf[n] == '\n') {
		n++
	}
	c.lineBreaks -= int8(n)
	if c.filled -= n; c.filled > 0 {
		copy(c.buf, c.buf[n:n+c.filled])
		c.lineBreaks = 0
	}
}

// maxHead is the length of the longest head that is plain.
func (c *conn) maxHead() int { return min(c.server.options.HeaderBytes, readBufferSize) }

// headLength returns the length of the head in the buffer, -1 if it is not complete. The first
// bytes have been searched before.
func (c *conn) headLength(searched int) int {
	if i := bytes.Index(c.buf[searched:c.filled], endOfHead); i >= 0 {
		return searched + i + len(endOfHead)
	}
	return -1
}

// afterReadError returns what to do with a connection that cannot be read. If it ends in the middle
// of a request, net/http answers.
func (c *conn) afterReadError(err error) nextStep {
	if errors.Is(err, io.EOF) && c.filled > 0 {
		return toNetHTTP
	}
	return closeConn
}

// readMoreHead reads more of a head. The connection counts as idle until its head is complete.
func (c *conn) readMoreHead() error {
	if c.filled > 0 && !c.deadlineSet.IsZero() {
		c.deadlineSet = time.Time{}
		_ = c.sock.SetReadDeadline(time.Now().Add(c.server.options.HeaderTimeout))
	}
	c.server.poller.ignore(c)
	if !c.becomeIdle() {
		return net.ErrClosed
	}
	err := c.readOnce()
	if !c.state.CompareAndSwap(idle, busy) {
		return net.ErrClosed
	}
	return err
}

// becomeIdle makes a busy connection idle. It returns false if the server is stopping.
func (c *conn) becomeIdle() bool {
	c.state.CompareAndSwap(busyWoken, busy) // the response that it was woken for is complete
	if !c.state.CompareAndSwap(busy, idle) {
		return c.becomeIdle() // it was woken just now
	}
	return !c.server.stopping.Load() || !c.state.CompareAndSwap(idle, busy)
}

// readOnce reads as much as one system call returns.
func (c *conn) readOnce() error {
	n, err := c.sock.Read(c.buf[c.filled:])
	c.filled += n
	c.heard.Or(c.unreported())
	if n > 0 {
		return nil
	}
	return err
}

// dropUsed drops the request that has been answered, and goes back to the pooled buffer if the rest
// fits into it.
func (c *conn) dropUsed(x *exchange, used int) {
	rest := c.buf[used:c.filled]
	if len(rest) <= readBufferSize {
		c.buf = c.pooled[:]
	}
	c.filled = copy(c.buf, rest)
	if x.request.Method == http.MethodPost {
		c.lineBreaks = maxLineBreaks
	}
}

// limitIdle sets the deadline for the next request.
func (c *conn) limitIdle() {
	if time.Since(c.deadlineSet) > deadlineRenewal {
		c.deadlineSet = time.Now()
		_ = c.sock.SetReadDeadline(c.deadlineSet.Add(min(c.server.parkAfter, c.server.options.IdleTimeout)))
	}
}
