package httpserver

import (
	"syscall"

	"pando/internal/network/socket"
)

// A client sends its next request when it has the answer, so a read right after that answer finds
// nothing. Package net makes it all the same, because each Read forgets what Go's poller has
// reported. So instant requests are answered inside one call of RawConn.Read, which forgets nothing.
//
// Close waits for that call to return. So only handlers that wait for nothing else may run in it.

// expectsInstant reports whether the connection waits for a request that is likely to be instant. A
// first GET does not count, because many connections have no second one.
func (c *conn) expectsInstant() bool {
	return c.lastInstant && c.reading > 1 && c.filled == 0
}

// noteGet remembers whether a GET was instant. TLS has buffers of its own, and through a Unix socket
// a client could pass descriptors to readAndTell.
func (c *conn) noteGet(x *exchange) {
	_, tcp := c.sock.(*socket.Conn)
	c.lastInstant = x.instant || tcp && c.server.instant != nil && c.server.instant.Instant(&x.request)
}

// serveInstant answers requests until something else comes. That is left to readRequest, which
// finds it in the buffer, or meets the same error or end.
func (c *conn) serveInstant() nextStep {
	raw, err := c.sock.SyscallConn()
	if err != nil {
		return closeConn
	}
	c.server.poller.ignore(c)
	next, waits := nextRequest, false
	resume := func() bool {
		if waits && !c.state.CompareAndSwap(idle, busy) {
			next = closeConn
		}
		waits = false
		return next == nextRequest
	}
	_ = raw.Read(func(fd uintptr) (done bool) {
		if !resume() {
			return true
		}
		if next, done = c.answerInstant(fd); done {
			return true
		}
		waits = c.becomeIdle()
		return !waits
	})
	resume()
	return next
}

// answerInstant reads once, and answers an instant request. Unless done is true, both the socket
// and the buffer are empty.
func (c *conn) answerInstant(fd uintptr) (next nextStep, done bool) {
	if !c.tellsUnread {
		c.tellsUnread = true
		tellUnread(fd)
	}
	n, drained, failed := readAndTell(fd, c.buf)
	if c.filled = n; !drained || c.buf[0] != 'G' {
		return nextRequest, failed != syscall.EAGAIN
	}
	x := exchangePool.Get().(*exchange)
	defer x.free()
	used, ok := c.parseWhole(x)
	if !ok || !c.server.instant.Instant(&x.request) {
		return nextRequest, true
	}
	x.instant = true
	if next = c.callHandler(x); !x.declined {
		c.dropUsed(x, used)
		c.limitIdle()
	}
	return next, next != nextRequest || c.filled > 0
}
