// Package framing keeps the bounds of the messages of a stream over HTTP/1.1. Some clients, such as
// etcd3gw, take each chunk for one message, because etcd sends them so.
package framing

import (
	"bytes"
	"net/http"
	"strings"

	"pando/internal/security/budget"
)

// Chunked reports whether a stream in answer to a request comes in chunks.
func Chunked(r *http.Request) bool { return r.ProtoMajor == 1 && r.ProtoMinor > 0 }

var no = []string{"no"}

// Unbuffered tells nginx to pass an answer on as it comes.
func Unbuffered(h http.Header) { h["X-Accel-Buffering"] = no }

// Writer passes each message on with one write and a flush, however it was written. A message is a
// line, or the lines of a Server-Sent Event. One for which the budget has no room goes in pieces.
type Writer struct {
	http.ResponseWriter
	hold    budget.Hold
	begun   []byte // of a message; its capacity is charged
	midLine bool
}

// NewWriter returns a Writer that charges an account. The caller closes it.
func NewWriter(w http.ResponseWriter, account *budget.Account) *Writer {
	return &Writer{ResponseWriter: w, hold: budget.Hold{Account: account}}
}

// Write implements http.ResponseWriter.
func (w *Writer) Write(p []byte) (written int, err error) {
	events := strings.HasPrefix(w.Header().Get("Content-Type"), "text/event-stream")
	for piece := range bytes.Lines(p) {
		blank := !w.midLine && len(piece) == 1
		w.midLine = piece[len(piece)-1] != '\n'
		if err := w.add(piece, !w.midLine && (blank || !events)); err != nil {
			return written, err
		}
		written += len(piece)
	}
	return written, nil
}

func (w *Writer) add(piece []byte, last bool) error {
	if last && w.begun == nil || !w.grow(len(piece)) {
		if err := w.sendBegun(); err != nil {
			return err
		}
		return w.send(piece)
	}
	if w.begun = append(w.begun, piece...); last {
		return w.sendBegun()
	}
	return nil
}

// grow makes room for n more bytes, if the budget can spare it.
func (w *Writer) grow(n int) bool {
	if len(w.begun)+n <= cap(w.begun) {
		return true
	}
	more := cap(w.begun)/2 + n
	if !w.hold.TrySpare(int64(more)) {
		return false
	}
	w.begun = append(make([]byte, 0, cap(w.begun)+more), w.begun...)
	return true
}

func (w *Writer) sendBegun() error {
	message, charged := w.begun, int64(cap(w.begun))
	if w.begun = nil; message == nil {
		return nil
	}
	defer w.hold.Give(charged)
	w.hold.Account.Await(charged)
	defer w.hold.Account.Await(-charged)
	return w.send(message)
}

// Paced is a writer that gives its client a time for each piece.
type Paced interface {
	// Moved is called during a write, when the client has taken a piece of it.
	Moved()
}

func (w *Writer) send(p []byte) error {
	moved := func() {}
	if paced, ok := w.ResponseWriter.(Paced); ok {
		moved = paced.Moved
	}
	if _, err := w.hold.Account.WriteWhole(w.ResponseWriter, p, moved); err != nil {
		return err
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Finish sends what has come after the last message of an answer that is complete.
func (w *Writer) Finish() { _ = w.sendBegun() } // the client may have left

// Close returns the memory.
func (w *Writer) Close() { w.hold.Close() }

// Unwrap is for http.ResponseController.
func (w *Writer) Unwrap() http.ResponseWriter { return w.ResponseWriter }
