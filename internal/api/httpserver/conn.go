package httpserver

import (
	"bytes"
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.uber.org/zap"

	"pando/internal/network/socket"
)

const (
	// parkAfter is how long a goroutine waits for the next request before it parks the connection.
	parkAfter = 5 * time.Second
	// deadlineRenewal is how old the deadline for that gets before it is set again: a system call
	// less for most requests.
	deadlineRenewal = time.Second
	// handlerStack is about how many bytes of stack the handler of a key needs.
	handlerStack = 5 << 10
)

var exchangePool = sync.Pool{New: func() any {
	return &exchange{header: http.Header{}, response: response{header: http.Header{}}}
}}

// The states of a connection. The goroutine that makes a connection busy owns it: it alone uses the
// connection's fields, until it sets another state.
const (
	busy      int32 = iota
	busyWoken       // busy, and wake was called: the owner has to write to the pending response
	idle            // the owner waits for the next request
	parked          // there is no owner: the poller reports what happens
	closed
)

// conn is one connection.
type conn struct {
	server     *Server
	accepted   Conn            // as the listener returned it
	sock       fdConn          // the same without what the listener put around it
	secured    *socket.Secured // sock; nil without TLS
	tlsState   *tls.ConnectionState
	remoteAddr string
	state      atomic.Int32
	note       any   // the handler's; see response.Note
	reading    uint8 // has a bit for each of the last eight requests that was a GET

	lastInstant bool // the last GET was instant
	tellsUnread bool // tellUnread has been called

	pooled *[readBufferSize]byte // from bufferPool; nil while parked
	buf    []byte                // pooled, or a larger one for a long body
	placed bool                  // the connection has a place in Server.longBodies
	filled int                   // buf[:filled] has been read and not been used
	// deadlineSet is when the deadline for the next request was set. Zero: another deadline
	// applies.
	deadlineSet time.Time
	lineBreaks  int8 // how many bytes of line breaks may still be skipped before the next request

	slot      slot            // in the poller
	listened  bool            // the poller reports what happens
	heard     atomic.Uint32   // what it has reported
	pending   *parkedResponse // nil if no response waits
	waker     func()          // wake, once a handler has asked for it
	nextWoken *conn           // in the queue of the workers, whose mutex guards it
	readAhead []byte          // the beginning of the next request, read while parked; no more is read then
	// idleSince is when the connection was parked without a response, in nanoseconds since 1970;
	// else 0.
	idleSince atomic.Int64
}

// fdConn is a connection with a file descriptor.
type fdConn interface {
	net.Conn
	syscall.Conn
}

func newConn(s *Server, c Conn, sock fdConn) *conn {
	n := &conn{server: s, accepted: c, sock: sock, remoteAddr: c.RemoteAddr().String()}
	if n.secured, _ = sock.(*socket.Secured); n.secured != nil {
		n.tlsState = new(n.secured.ConnectionState())
	}
	return n
}

// nextStep is what to do with a connection next.
type nextStep int

const (
	nextRequest nextStep = iota // read the next request
	detached                    // nothing: the connection is parked with its response
	parkIdle                    // park the connection until its next request comes
	closeConn
	toNetHTTP // hand the connection over to net/http
	unsent    // send the response: the poller has called the handler, and does not wait for clients
)

// serve reads and answers one request after the other. Its goroutine owns the connection.
func (c *conn) serve() {
	if c.filled > 0 { // a connection that sends nothing keeps its small stack
		growStack(false)
	}
	if c.pooled == nil {
		c.takeBuffer()
	}
	if c.slot == (slot{}) { // a new connection
		_ = c.sock.SetReadDeadline(time.Now().Add(c.server.options.HeaderTimeout))
	} else {
		c.limitIdle()
	}
	next := nextRequest
	if c.server.poller == nil {
		next = c.readProtocol()
	} else if c.slot != (slot{}) && c.filled == 0 {
		next = c.readReady()
	}
	c.goOn(next)
}

// goOn takes the next step, and those that follow until the goroutine has nothing more to do.
func (c *conn) goOn(next nextStep) {
	for next == nextRequest {
		if next = c.serveRequest(); next == nextRequest && c.expectsInstant() {
			next = c.serveInstant()
		}
	}
	switch next {
	case parkIdle:
		c.releaseBuffer()
		c.parkUntilRequest()
	case closeConn:
		c.close()
	case toNetHTTP:
		c.handOver()
	}
}

// serveRequest reads one request and answers it.
func (c *conn) serveRequest() nextStep {
	x := exchangePool.Get().(*exchange)
	next, used := c.readRequest(x)
	if next == nextRequest {
		growStack(false)
		next = c.callHandler(x)
		c.dropUsed(x, used)
		c.limitIdle()
	}
	c.leavePlace()
	held := c.isHeld()
	if next = c.leave(x, next); held {
		c.server.options.Held()
	}
	return next
}

// growStack makes room for a handler in one step, while the stack has few frames to move. A new
// goroutine would otherwise double its stack several times, deep in the handler. The argument is
// always false, and only keeps the compiler from dropping the frame.
//
//go:noinline
func growStack(use bool) {
	if use {
		var frame [handlerStack]byte
		runtime.KeepAlive(&frame)
	}
}

// leave parks the connection if its response is pending, and gives back the exchange unless that is held.
func (c *conn) leave(x *exchange, next nextStep) nextStep {
	if !c.isHeld() {
		x.free()
	}
	if next == nextRequest && c.pending != nil {
		c.parkWithResponse()
		return detached
	}
	return next
}

// free gives an exchange back to the pool. It keeps nothing of the last request.
func (x *exchange) free() {
	x.response.reset()
	clear(x.header)
	clear(x.fieldValues[:])
	x.request, x.url, x.body = http.Request{}, url.URL{}, body{}
	exchangePool.Put(x)
}

// callHandler calls the handler and sends the rest of the response, unless the handler has parked
// it.
func (c *conn) callHandler(x *exchange) (next nextStep) {
	w := &x.response
	w.exchange, w.conn, w.isHead, w.closeAfter = x, c, x.request.Method == http.MethodHead, x.wantsClose
	if c.reading <<= 1; x.request.Method == http.MethodGet {
		c.reading |= 1
		c.noteGet(x)
	}
	defer func() {
		if p := recover(); p != nil {
			c.logPanic(p)
			if w.parked != nil {
				w.parked.end()
			}
			next = closeConn
		}
	}()
	c.server.handler.ServeHTTP(w, &x.request)
	switch {
	case w.declined && w.instant:
		return nextRequest
	case w.parked != nil && w.parked.held != nil:
		c.pending, w.parked = w.parked, nil
		return nextRequest
	case w.parked != nil:
		return w.startParked()
	case w.inPoller:
		return unsent
	}
	return w.complete()
}

// complete sends the rest of a response whose handler has returned.
func (w *response) complete() nextStep {
	w.finish()
	if w.err != nil || w.closeAfter || w.conn.server.stopping.Load() {
		return closeConn
	}
	return nextRequest
}

// logPanic logs a panic of the handler, except the one by which handlers close their connection.
func (c *conn) logPanic(p any) {
	if p != http.ErrAbortHandler {
		c.server.options.Logger.Error("panic while answering", zap.Any("panic", p), zap.Stack("stack"))
	}
}

// close closes the connection. The owner calls it.
func (c *conn) close() {
	c.state.Store(closed)
	if pending := c.pending; pending != nil {
		c.pending = nil
		pending.end()
	}
	c.releaseBuffer()
	c.server.poller.remove(c)
	c.accepted.Close()
	c.server.forget(c)
}

// closeIfIdle closes the connection if it waits for a request. If a response is pending, it wakes
// that: while the server stops, the connection closes when the response is complete.
func (c *conn) closeIfIdle() {
	switch {
	case c.state.CompareAndSwap(idle, closed):
		c.accepted.Close() // its goroutine does the rest
	case c.state.CompareAndSwap(parked, busy):
		if c.pending == nil {
			c.close()
		} else {
			c.enqueue()
		}
	}
}

// closeIfIdleSince closes the connection if it was parked without a response before a point in
// time.
func (c *conn) closeIfIdleSince(before time.Time) {
	if at := c.idleSince.Load(); at != 0 && at < before.UnixNano() {
		c.closeIfIdle()
	}
}

// forceClose closes the connection whatever it does.
func (c *conn) forceClose() {
	if c.state.CompareAndSwap(parked, busy) {
		c.close()
		return
	}
	c.accepted.Close() // the owner does the rest
}

// handOver gives the connection to net/http, which reads again what has been read of the request.
func (c *conn) handOver() {
	rest := bytes.Clone(c.buf[:c.filled])
	c.releaseBuffer()
	c.server.poller.remove(c)
	c.server.forget(c)
	_ = c.sock.SetReadDeadline(time.Time{})
	c.accepted.Unread(rest)
	c.server.netHTTP.HandOver(c.accepted)
}
