package httpserver

import (
	"net"
	"net/http"
	"strconv"
	"time"

	"pando/internal/network/httpconn"
	"pando/internal/network/socket"
)

const (
	// maxHeld is how many bytes of a body are held back until the response is complete, so that its
	// head can have a Content-Length. net/http holds back as many.
	maxHeld = 2048
	// sniffSize is how many bytes http.DetectContentType looks at.
	sniffSize = 512
	// flushSize is how many bytes are collected before they are sent.
	flushSize = 32 << 10
	// minDirect: writes of at least so many bytes are sent without being copied. A client that does
	// not read keeps no copy in memory.
	minDirect = 8 << 10
)

// response is the http.ResponseWriter of a request. A parked response has one for each time that it
// is written to.
type response struct {
	exchange  *exchange // that it is a part of
	conn      *conn
	header    http.Header
	fields    []byte // set by SetFields, in place of the header: one of the two is empty
	status    int    // 0 until WriteHeader
	out       []byte // bytes to send: the head once it is complete, and the body after it
	held      []byte // the body so far, while it is held back
	chunkLeft int    // bytes that the open chunk still lacks
	err       error  // the first error of the connection

	isHead      bool // the request is a HEAD
	headWritten bool // the head is in out, or has been sent
	chunked     bool
	closeAfter  bool            // the connection closes after this response
	parked      *parkedResponse // set by Park
	inPoller    bool            // the poller calls the handler: nothing is sent before that has returned
	instant     bool            // serveInstant calls the handler
	declined    bool            // set by Decline
	hasDeadline bool            // the handler has set a write deadline
	worker      *worker         // the worker that writes to a parked response; nil for any other goroutine
}

// Header implements http.ResponseWriter. It must not be changed after WriteHeader.
func (w *response) Header() http.Header {
	w.fieldsToHeader()
	return w.header
}

// WriteHeader implements http.ResponseWriter.
func (w *response) WriteHeader(status int) {
	if w.status == 0 {
		w.status = status
	}
}

// Write implements io.Writer. Once the body is longer than maxHeld, it is sent in pieces.
func (w *response) Write(p []byte) (int, error) {
	if hold(w, p) {
		return len(p), nil
	}
	if !hasBody(w.status) {
		return 0, http.ErrBodyNotAllowed
	}
	if !w.headWritten {
		w.appendHead(p, false)
	}
	if len(p) >= minDirect && w.worker == nil && !w.isHead && !w.inPoller {
		w.sendDirect(p)
	} else if w.appendBody(p); len(w.out) >= flushSize {
		w.send()
	}
	if w.err != nil {
		return 0, w.err
	}
	return len(p), nil
}

// WriteString implements io.StringWriter.
func (w *response) WriteString(s string) (int, error) {
	if hold(w, s) {
		return len(s), nil
	}
	return w.Write([]byte(s))
}

// hold keeps a piece of the body back. It returns false if that is not possible any more.
func hold[T string | []byte](w *response, p T) bool {
	w.WriteHeader(http.StatusOK)
	if w.headWritten || !hasBody(w.status) || len(w.held)+len(p) > maxHeld {
		return false
	}
	w.held = append(w.held, p...)
	return true
}

// appendBody appends a piece of the body to out, as a chunk if need be.
func (w *response) appendBody(p []byte) {
	switch {
	case w.isHead || len(p) == 0:
	case w.chunked:
		end := w.enterChunk(p)
		w.out = append(append(w.out, p...), end...)
	default:
		w.out = append(w.out, p...)
	}
}

// BeginChunk makes one chunk of the next writes, which have exactly so many bytes together. So a
// long message need not be in memory as a whole.
func (w *response) BeginChunk(size int) {
	if w.commitHead(); w.chunked {
		w.chunkLeft = size
		w.out = append(strconv.AppendInt(w.out, int64(size), 16), lineEnd...)
	}
}

// enterChunk begins a chunk for p unless one is open. It returns what has to follow p.
func (w *response) enterChunk(p []byte) (end []byte) {
	if w.chunkLeft == 0 {
		w.BeginChunk(len(p))
	}
	if w.chunkLeft -= len(p); w.chunkLeft > 0 {
		return nil
	}
	return lineEnd
}

var lineEnd = []byte("\r\n")

// appendHead appends the head and the body that was held back. next is the piece that follows.
// complete says that nothing follows.
func (w *response) appendHead(next []byte, complete bool) {
	w.headWritten = true
	stopping := w.conn.server.stopping.Load()
	options := w.header["Connection"]
	announced := !stopping && len(options) > 0 && options[0] == "close"
	if w.closeAfter = w.closeAfter || announced || stopping; w.closeAfter && !announced {
		delete(w.header, "Connection")
	}
	if !hasBody(w.status) {
		delete(w.header, "Content-Length")
	}
	if w.status == http.StatusNotModified {
		delete(w.Header(), "Content-Type")
	}
	w.out = appendStatusLine(w.out, w.status)
	w.out = w.appendFields(w.out)
	if _, dated := w.header["Date"]; !dated {
		w.out = appendDate(w.out)
	}
	_, hasLength := w.header["Content-Length"]
	if complete && !hasLength && hasBody(w.status) && !(w.isHead && len(w.held) == 0) {
		w.out = append(w.out, "Content-Length: "...)
		w.out = strconv.AppendInt(w.out, int64(len(w.held)), 10)
		w.out = append(w.out, "\r\n"...)
		hasLength = true
	}
	if w.needsType() && len(w.held)+len(next) > 0 {
		start := append(w.held, next[:min(len(next), sniffSize)]...)
		w.out = appendField(w.out, "Content-Type", http.DetectContentType(start))
	}
	if w.closeAfter && !announced {
		w.out = append(w.out, "Connection: close\r\n"...)
	}
	if w.chunked = !hasLength && !w.isHead && hasBody(w.status); w.chunked {
		w.out = append(w.out, "Transfer-Encoding: chunked\r\n"...)
	}
	w.out = append(w.out, "\r\n"...)
	w.appendBody(w.held)
	w.held = w.held[:0]
}

// needsType reports whether net/http would guess the Content-Type from the first bytes.
func (w *response) needsType() bool {
	_, typed := w.header["Content-Type"]
	return !typed && len(w.fields) == 0 && hasBody(w.status) && w.header.Get("Content-Encoding") == ""
}

// hasBody reports whether a response of this status has a body (RFC 9110, section 6.4.1).
func hasBody(status int) bool {
	return status >= 200 && status != http.StatusNoContent && status != http.StatusNotModified
}

// finish completes the response and sends the rest of it.
func (w *response) finish() {
	w.WriteHeader(http.StatusOK)
	if !w.headWritten {
		w.appendHead(nil, true)
	}
	if w.chunked {
		w.out = append(w.out, "0\r\n\r\n"...)
	}
	w.send()
	if w.hasDeadline {
		_ = w.SetWriteDeadline(time.Time{}) // the next response has its own
	}
}

// FlushError is called by http.ResponseController.
func (w *response) FlushError() error {
	w.commitHead()
	w.send()
	return w.err
}

// commitHead appends the head of a response that is not complete, unless that has been done.
func (w *response) commitHead() {
	w.WriteHeader(http.StatusOK)
	if !w.headWritten {
		w.appendHead(nil, false)
	}
}

// Flush implements http.Flusher.
func (w *response) Flush() { _ = w.FlushError() }

// send sends the bytes in out, unless the poller has called the handler.
func (w *response) send() {
	if len(w.out) == 0 || w.inPoller {
		return
	}
	switch {
	case w.err != nil:
	case w.worker != nil:
		w.err = w.worker.write(w.conn, w.out)
	default:
		_, w.err = w.conn.sock.Write(w.out)
	}
	w.out = w.out[:0]
}

// sendDirect sends the bytes in out and a piece of the body, which it does not copy.
func (w *response) sendDirect(p []byte) {
	end := []byte(nil)
	if w.chunked {
		end = w.enterChunk(p)
	}
	if w.err == nil {
		pieces := net.Buffers{w.out, p, end} // one system call
		_, w.err = pieces.WriteTo(w.conn.sock)
	}
	w.out = w.out[:0]
}

// SetReadDeadline does nothing: the body of the request has been read.
func (w *response) SetReadDeadline(time.Time) error { return nil }

// SetWriteDeadline is called by http.ResponseController. While a deadline is set, the socket buffers
// little, so that writes follow the client's reads. Watches have no deadline, and keep the listener's buffer.
func (w *response) SetWriteDeadline(t time.Time) error {
	switch {
	case !t.IsZero() && !w.hasDeadline:
		w.conn.limitUnsent(httpconn.MaxUnsent)
		w.conn.leavePlace() // other long bodies must not wait for this client's reads
	case t.IsZero() && w.hasDeadline && !w.conn.server.options.KeepUnsent:
		w.conn.limitUnsent(0)
	}
	w.hasDeadline = !t.IsZero()
	return w.conn.sock.SetWriteDeadline(t)
}

// limitUnsent limits the unsent bytes in a TCP socket. 0 restores the system's default.
func (c *conn) limitUnsent(n int) {
	switch sock := c.sock.(type) {
	case *socket.Conn:
		sock.LimitUnsent(n)
	case *socket.Secured:
		sock.LimitUnsent(n)
	}
}

// reset prepares the response for another request. It keeps its buffers, unless they have grown.
func (w *response) reset() {
	clear(w.header)
	out, held := w.out[:0], w.held[:0]
	if cap(out) > 2*flushSize {
		out = nil
	}
	*w = response{header: w.header, fields: w.fields[:0], out: out, held: held}
}

// Package httpapi finds these by type assertion.
var (
	_ httpconn.FieldsWriter   = (*response)(nil)
	_ httpconn.HoldingWriter  = (*response)(nil)
	_ httpconn.NotingWriter   = (*response)(nil)
	_ httpconn.ParkingWriter  = (*response)(nil)
	_ httpconn.YieldingWriter = (*response)(nil)
	_ httpconn.ChunkingWriter = (*response)(nil)
	_ httpconn.WholeBody      = (*body)(nil)
)
