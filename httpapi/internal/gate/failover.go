package gate

import (
	"context"
	"net/http"
	"sync"
	"time"

	"pando/httpapi/internal/wire"
	"pando/internal/network/httpconn"
	"pando/internal/wait"
)

// FailOver is called before a failure is written. It makes the client leave a member that cannot serve.
func (g *Gate) FailOver(w http.ResponseWriter, r *http.Request, failure *wire.Failure) {
	if failure.Status == http.StatusServiceUnavailable && g.Server.SendsElsewhere() {
		httpconn.ForceFailover(w.Header(), r)
	}
}

// leastClientTimeout is the shortest wait after which a closed connection counts as a client that has
// given up. Some clients close their side right after the request, and still read the response.
const leastClientTimeout = 200 * time.Millisecond

// WriteContext returns the context in which a write is proposed. At a member that is cut off, the
// context ends when the client gives up, so that a write which is still queued is dropped. The caller
// must not use w until it has called done.
func (g *Gate) WriteContext(w http.ResponseWriter, r *http.Request) (ctx context.Context, done func()) {
	if !g.Server.CutOff() {
		return wire.DetachedContext(r), func() {}
	}
	attended, cancel := context.WithCancel(wire.DetachedContext(r))
	began := time.Now()
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for range wait.Ticks(attended, leastClientTimeout/2) {
			if DropIfAbandoned(w, r, began) != nil {
				cancel()
			}
		}
	})
	return attended, func() {
		cancel()
		watcher.Wait()
	}
}

// InTurn makes a wire.Allowance's AwaitTurn from a wait for memory. A write gets no turn if its client
// has given up during the wait. A poller never gets here, because it takes only short bodies
// that are not compressed.
func InTurn(await func(context.Context, int64) (done func())) func(http.ResponseWriter, *http.Request, int64) (done func()) {
	return func(w http.ResponseWriter, r *http.Request, bytes int64) func() {
		began := time.Now()
		done := await(wire.DetachedContext(r), bytes)
		if done != nil && DropIfAbandoned(w, r, began) != nil {
			done()
			return nil
		}
		return done
	}
}

// DropIfAbandoned returns an error if a write has waited since began, and its client has left. The client
// may have retried at another member and continued, so the write would undo later writes.
func DropIfAbandoned(w http.ResponseWriter, r *http.Request, began time.Time) error {
	if time.Since(began) < leastClientTimeout {
		return nil
	}
	if observed, ok := w.(*wire.StatusWriter); ok {
		w = observed.Unwrap()
	}
	if conn, ok := w.(httpconn.DepartureTeller); ok && conn.ClientLeft() {
		return context.Canceled
	}
	return r.Context().Err()
}
