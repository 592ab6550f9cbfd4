package httpserver

import "net/http"

// Note returns a place in which the handler can keep something for the connection's next request.
func (w *response) Note() *any { return &w.conn.note }

// MayWait reports whether the handler may wait for something. Otherwise it answers at once or calls
// Decline. For a write it may also call Hold.
func (w *response) MayWait() bool { return !w.inPoller && !w.instant }

// OnlyWrites reports whether the connection has had no GET lately. Otherwise Hold saves nothing: the
// next GET has to start a goroutine again, and to grow its stack.
func (w *response) OnlyWrites() bool { return w.conn.reading == 0 }

// Decline is for a handler that may not wait and finds that it has to. The handler returns,
// and a goroutine calls it again with the same request and a new response.
func (w *response) Decline() { w.declined = true }

// Hold makes the whole response wait without a goroutine. The handler has written nothing, and
// returns after Hold; the request stays as it is.
//
// write is called each time after the response was woken, by any goroutine, until it returns true:
// then it has written the response. If the client goes away, it may not be called any more.
func (w *response) Hold(write func(http.ResponseWriter) (done bool)) {
	w.parked = &parkedResponse{write: write, end: func() {}, held: w.exchange}
}

// WillWait is called by the write function of a held or parked response before it does something
// that may take long. Other responses do not wait for this one then.
func (w *response) WillWait() {
	if w.worker != nil {
		w.worker.leavePool()
	}
}

// isHeld reports whether the connection's response is held. The owner calls it.
func (c *conn) isHeld() bool { return c.pending != nil && c.pending.held != nil }

// serveArrived is called by the poller when the client of a connection without a response has sent
// something or gone away. The poller itself calls the handler of a brief request. Everything else
// gets a goroutine.
func (c *conn) serveArrived() {
	c.takeBuffer()
	if next := c.readReady(); next != nextRequest {
		c.goOn(next)
		return
	}
	x := exchangePool.Get().(*exchange)
	used, brief := c.parseBrief(x)
	var next nextStep
	if brief {
		x.inPoller = true
		next = c.callHandler(x)
	}
	if !brief || x.declined { // the request is still in the buffer
		x.free()
		c.server.wg.Go(c.serve)
		return
	}
	c.dropUsed(x, used)
	if next == unsent {
		c.server.wg.Go(func() { c.sendUnsent(x) })
		return
	}
	c.goOn(c.leave(x, next))
}

// parseBrief parses the request in the buffer, if all of it is there and it is brief. used is its length.
func (c *conn) parseBrief(x *exchange) (used int, ok bool) {
	brief := c.server.options.Brief
	if brief == nil || c.filled == 0 || c.buf[0] == 'G' { // a GET is not parsed twice
		return 0, false
	}
	used, ok = c.parseWhole(x)
	return used, ok && brief(&x.request)
}

// parseWhole parses the request in the buffer, if all of it is there and it is plain.
func (c *conn) parseWhole(x *exchange) (used int, ok bool) {
	c.skipLineBreaks()
	head := c.headLength(0)
	if head < 0 || head > c.maxHead() || !x.parse(string(c.buf[:head])) {
		return 0, false
	}
	if used = head + x.length; c.filled < used {
		return 0, false
	}
	c.takeBody(x, head)
	return used, true
}

// sendUnsent sends the response of a handler that the poller has called, and serves the requests
// that follow.
func (c *conn) sendUnsent(x *exchange) {
	x.inPoller = false
	next := x.response.complete()
	c.limitIdle()
	c.goOn(c.leave(x, next))
}
