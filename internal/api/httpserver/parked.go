package httpserver

import (
	"net/http"
	"slices"
)

// parkedResponse is a response that waits for something to happen. Its head has been sent, unless
// it is held or unanswered.
type parkedResponse struct {
	held  *exchange // of which nothing has been answered; nil if the head has been sent
	write func(http.ResponseWriter) (done bool)
	end   func()
	// What the head says about the rest: the connection closes after the response, the body comes
	// in chunks, there is none because the request was a HEAD, the status.
	closeAfter, chunked, isHead bool
	unanswered                  bool // set by ParkUnanswered
	status                      int
}

// Waker returns a function that makes a parked response call write again. It may be called from any
// goroutine and at any time, and does not wait.
func (w *response) Waker() func() {
	if w.conn.waker == nil {
		w.conn.waker = w.conn.wake
	}
	return w.conn.waker
}

// Park makes the response wait without a goroutine. The handler has set header and status, and
// returns after Park; it must not use the request any more.
//
// write writes what there is to write, and returns true when the response is complete. It is called
// at once, and each time after the response was woken, by any goroutine, but never by two at a
// time. end is called once, when the response is complete, the client has gone away or write has
// panicked. Nothing is called after it.
func (w *response) Park(write func(http.ResponseWriter) (done bool), end func()) {
	w.parked = &parkedResponse{write: write, end: end}
}

// ParkUnanswered is Park for a response whose status is not known yet. Nothing is sent until one
// call of write sets the header and writes the whole response. Unlike Hold, it keeps nothing of the
// request or the header, and notices a client that goes away.
func (w *response) ParkUnanswered(write func(http.ResponseWriter) (done bool), end func()) {
	w.parked = &parkedResponse{write: write, end: end, unanswered: true}
}

// Yields implements httpconn.YieldingWriter. Only a worker yields.
func (w *response) Yields(size int) bool { return w.worker != nil && w.worker.endsTurn(size) }

// startParked sends the head of a parked response, and what there is to write already.
func (w *response) startParked() nextStep {
	c := w.conn
	c.pending, w.parked = w.parked, nil
	if !c.pending.unanswered {
		w.commitHead()
	}
	c.pending.closeAfter, c.pending.chunked = w.closeAfter, w.chunked
	c.pending.isHead, c.pending.status = w.isHead, w.status
	return w.writeParked()
}

// writeParked calls the parked response's write and sends what it wrote. If the response is
// complete, the connection has no pending response afterwards.
func (w *response) writeParked() nextStep {
	c, pending := w.conn, w.conn.pending
	if pending.write(w) {
		c.pending = nil
		pending.end() // before the client can know that the response is complete
		w.finish()
		if pending.closeAfter || w.closeAfter || c.server.stopping.Load() {
			return closeConn
		}
	} else {
		w.send()
	}
	if w.err != nil {
		return closeConn
	}
	return nextRequest
}

// writePending calls writeParked for a connection whose handler has returned.
func (c *conn) writePending(by *worker) (next nextStep) {
	x := c.pending.held
	if x == nil {
		x = exchangePool.Get().(*exchange)
		w := &x.response
		w.conn, w.headWritten, w.closeAfter = c, !c.pending.unanswered, c.pending.closeAfter
		w.status, w.chunked, w.isHead = c.pending.status, c.pending.chunked, c.pending.isHead
	}
	x.response.worker, x.response.inPoller = by, false
	defer func() {
		if p := recover(); p != nil {
			c.logPanic(p)
			next = closeConn
		}
		if !c.isHeld() {
			x.free()
		}
	}()
	return x.response.writeParked()
}

// parkWithResponse parks a connection whose response is pending.
func (c *conn) parkWithResponse() {
	if c.filled > 0 {
		c.readAhead = slices.Clone(c.buf[:c.filled])
	}
	c.releaseBuffer()
	c.parkOrEnqueue()
}
