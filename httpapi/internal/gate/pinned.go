package gate

import (
	"context"
	"math"
	"net/http"
	"os"
	"sync"
	"time"

	"pando/httpapi/internal/wire"
	"pando/internal/security/budget"
	"pando/store"
)

// Pin returns the writer for an answer that shows what a View has at a path. The budget ends the
// answer if slow readers keep too much that writes have replaced. Only that node is kept.
func (g *Gate) Pin(w http.ResponseWriter, r *http.Request, v *store.View, path string, size int64) (_ http.ResponseWriter, release func()) {
	pinned, before := &pinnedWriter{ResponseWriter: w}, v.Replaced()
	n, _ := v.Lookup(path)
	return pinned, g.Budget.Pin(budget.Pin{
		Account: g.Budget.Account(r.Context()), Remote: r.RemoteAddr, Size: size, Abort: pinned.abort,
		Replaced: func() int64 {
			now := g.Server.View()
			if current, _ := now.Lookup(path); current == n {
				return 0
			}
			return now.Replaced() - before
		},
	})
}

// PinValues is Pin for the long values of an event or an error. It keeps nothing of the request.
func (g *Gate) PinValues(w http.ResponseWriter, size int) (_ http.ResponseWriter, release func()) {
	if size <= wire.ChunkSize {
		return w, func() {}
	}
	return g.PinSince(w, int64(size), g.Server.View().Replaced())
}

// PinSince is PinValues for long values of the state whose View.Replaced was before.
func (g *Gate) PinSince(w http.ResponseWriter, size, before int64) (_ http.ResponseWriter, release func()) {
	pinned := &pinnedWriter{ResponseWriter: w}
	return pinned, g.Budget.Pin(budget.Pin{
		Account: g.Budget.Account(context.Background()), Size: size, Abort: pinned.abort,
		Replaced: func() int64 { return g.Server.View().Replaced() - before },
	})
}

// PinBody is Pin for a response that keeps size bytes of its request's body. The tree does not share
// these bytes, so they count at once.
func (g *Gate) PinBody(w http.ResponseWriter, r *http.Request, size int64) (_ http.ResponseWriter, release func()) {
	if size == 0 {
		return w, func() {}
	}
	pinned := &pinnedWriter{ResponseWriter: w}
	return pinned, g.Budget.Pin(budget.Pin{
		Account: g.Budget.Account(r.Context()), Remote: r.RemoteAddr, Size: size, Abort: pinned.abort,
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
