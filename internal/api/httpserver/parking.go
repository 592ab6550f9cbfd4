package httpserver

import (
	"slices"
	"sync/atomic"
	"time"

	"pando/internal/network/socket"
)

// parkUntilRequest parks a connection without a response until its next request comes.
func (c *conn) parkUntilRequest() {
	c.idleSince.Store(time.Now().UnixNano())
	for !c.park() {
		// It was woken for a response that is complete.
	}
}

// park gives up the ownership of the connection. It returns false if the connection was woken
// meanwhile: then the caller still owns it.
func (c *conn) park() bool {
	c.server.poller.listen(c)
	wanted, closing := c.wanted(), c.closingFlag()
	if !c.state.CompareAndSwap(busy, parked) {
		c.state.Store(busy) // it was woken
		return false
	}
	// Shutdown and the poller may have looked at the connection before it was parked.
	if closing.Load() || c.heard.Load()&wanted != 0 {
		c.react(func() { c.server.wg.Go(c.serve) })
	}
	return true
}

// parkOrEnqueue parks the connection, or gives it to the workers if it was woken meanwhile.
func (c *conn) parkOrEnqueue() {
	if !c.park() {
		c.enqueue()
	}
}

// closingFlag returns the flag of Shutdown at which the parked connection closes.
func (c *conn) closingFlag() *atomic.Bool {
	if c.pending == nil {
		return &c.server.stopping
	}
	return &c.server.forceClosing
}

// What the poller hears of a connection, as bits.
const (
	hasSent  uint32 = 1 << iota // its client has sent something that may not have been read
	hasLeft                     // its client sends nothing more
	isBroken                    // it is of no more use in either direction
)

// wanted is what a parked connection reacts to.
func (c *conn) wanted() uint32 {
	switch {
	case c.isHeld():
		return 0 // its response comes soon, and tells whether the client is there
	case c.readAhead != nil:
		return isBroken
	}
	return hasSent | hasLeft | isBroken
}

// onEvent is called by the poller.
func (c *conn) onEvent(heard uint32) {
	c.heard.Or(heard)
	c.react(c.serveArrived)
}

// onClosed is called when somebody has closed the connection.
func (c *conn) onClosed() {
	c.heard.Or(isBroken)
	c.react(c.close)
}

// react takes a parked connection and does what is due; serve reads its next request. It decides
// only as the owner: another request may have been served since the caller looked. If the
// connection is not parked, its owner reacts when it parks it.
func (c *conn) react(serve func()) {
	if !c.state.CompareAndSwap(parked, busy) {
		return
	}
	switch {
	case c.closingFlag().Load():
		c.close()
	case c.heard.Load()&c.wanted() == 0:
		c.parkOrEnqueue()
	case c.pending == nil:
		serve()
	case c.readAhead == nil && c.readEarly():
		c.parkOrEnqueue()
	default:
		c.close()
	}
}

// readEarly reads the beginning of a request that comes while a response is pending. It returns
// false if the client has gone away.
func (c *conn) readEarly() bool {
	var b [512]byte
	switch n, err := c.readNow(b[:]); {
	case n > 0:
		c.readAhead = slices.Clone(b[:n])
		return true
	case n == 0 && err == nil: // the client has closed its side, but may still read
		if c.pending.chunked {
			_, _, _ = c.tryWrite(lastChunk)
		}
		return false
	default:
		return isWouldBlock(err)
	}
}

var lastChunk = []byte("0\r\n\r\n")

// readNow reads what has come, without waiting. If there is nothing, isWouldBlock is true of the error. 0 bytes without an
// error are the end.
func (c *conn) readNow(b []byte) (n int, err error) {
	c.heard.And(^hasSent)
	var more bool
	if c.secured != nil {
		n, more, err = c.secured.ReadNow(b)
	} else {
		n, err = socket.ReadNow(c.slot.raw, b)
	}
	if more || n == len(b) {
		c.heard.Or(hasSent) // there may be more, of which the poller says nothing again
	}
	return n, err
}

// unreported is what to assume after a read that has waited. TLS may have taken further records
// from the socket, which the poller cannot know.
func (c *conn) unreported() uint32 {
	if c.secured != nil {
		return hasSent
	}
	return 0
}

// wake makes the parked response go on: a worker calls its write. If the connection is busy, its
// owner does.
func (c *conn) wake() {
	for {
		switch c.state.Load() {
		case parked:
			if c.state.CompareAndSwap(parked, busy) {
				c.enqueue()
				return
			}
		case busy:
			if c.state.CompareAndSwap(busy, busyWoken) {
				return
			}
		default:
			return
		}
	}
}

// resume gives a connection that was woken one turn of a worker. A connection with more to write goes
// to the end of a queue. If the response is complete, the next request may be served, by a goroutine
// of its own.
func (c *conn) resume(by *worker) {
	next := nextRequest
	if c.pending != nil {
		next = c.writePending(by)
	}
	switch {
	case next == closeConn:
		c.close()
	case by.yielded:
		c.server.bulkWorkers.add(c)
	case c.pending != nil:
		c.parkOrEnqueue()
	case c.readAhead != nil:
		c.server.wg.Go(c.serve)
	default:
		c.parkUntilRequest()
	}
}
