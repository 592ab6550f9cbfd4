package httpapi

import (
	"context"
	"math"
	"net/http"
	"os"
	"sync"
	"time"

	"pando/internal/guard/budget"
	"pando/store"
)

// memoryOf is about how many bytes a node keeps in memory, with all that is below it.
func memoryOf(n *store.Node) int64 {
	const perNode = 64
	below := n.Below()
	return int64(len(n.Value())) + below.Bytes + below.Nodes*perNode
}

// pin returns the writer for an answer that shows what a View has at a path. The budget ends the
// answer if slow readers keep too much that writes have replaced. Only that node is kept.
func (h *handler) pin(w http.ResponseWriter, r *http.Request, v *store.View, path string, size int64) (_ http.ResponseWriter, release func()) {
	pinned, before := &pinnedWriter{ResponseWriter: w}, v.Replaced()
	n, _ := v.Lookup(path)
	return pinned, h.Budget.Pin(budget.Pin{
		Account: h.Budget.Account(r.Context()), Remote: r.RemoteAddr, Size: size, Abort: pinned.abort,
		Replaced: func() int64 {
			now := h.server.View()
			if current, _ := now.Lookup(path); current == n {
				return 0
			}
			return now.Replaced() - before
		},
	})
}

// pinValues is pin for the long values of an event or an error. It keeps nothing of the request.
func (h *handler) pinValues(w http.ResponseWriter, size int) (_ http.ResponseWriter, release func()) {
	if size <= chunkSize {
		return w, func() {}
	}
	return h.pinSince(w, int64(size), h.server.View().Replaced())
}

// pinSince is pinValues for long values of the state whose View.Replaced was before.
func (h *handler) pinSince(w http.ResponseWriter, size, before int64) (_ http.ResponseWriter, release func()) {
	pinned := &pinnedWriter{ResponseWriter: w}
	return pinned, h.Budget.Pin(budget.Pin{
		Account: h.Budget.Account(context.Background()), Size: size, Abort: pinned.abort,
		Replaced: func() int64 { return h.server.View().Replaced() - before },
	})
}

// pinBody is pin for a response that keeps size bytes of its request's body. The tree does not share
// these bytes, so they count at once.
func (h *handler) pinBody(w http.ResponseWriter, r *http.Request, size int64) (_ http.ResponseWriter, release func()) {
	if size == 0 {
		return w, func() {}
	}
	pinned := &pinnedWriter{ResponseWriter: w}
	return pinned, h.Budget.Pin(budget.Pin{
		Account: h.Budget.Account(r.Context()), Remote: r.RemoteAddr, Size: size, Abort: pinned.abort,
		Replaced: func() int64 { return math.MaxInt64 },
	})
}

// pinnedWriter is an answer that another goroutine can end.
type pinnedWriter struct {
	http.ResponseWriter

	mu      sync.Mutex
	aborted bool
}

func (w *pinnedWriter) abort() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.aborted = true
	// The error is ignored, because only connections support deadlines.
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Unix(1, 0))
}

// SetWriteDeadline is called by http.ResponseController.
func (w *pinnedWriter) SetWriteDeadline(t time.Time) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.aborted {
		return os.ErrDeadlineExceeded
	}
	return http.NewResponseController(w.ResponseWriter).SetWriteDeadline(t)
}

// chargedWriter is an answer whose memory is charged. It tells the budget whether its client reads.
type chargedWriter struct {
	http.ResponseWriter
	account *budget.Account
}

// Write implements http.ResponseWriter.
func (w chargedWriter) Write(p []byte) (int, error) {
	defer w.account.Moved(len(p))
	return w.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController through.
func (w chargedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
