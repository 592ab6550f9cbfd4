package keyspace

import (
	"cmp"
	"context"
	"time"
)

// maxWindow limits the requests that are under way at a time.
const maxWindow = 64

// Window is how many requests may be under way at a time. Concurrent requests share round trips and
// syncs of the server's log. But etcd hashes the password of each v2 request, so it would let a full
// window time out. The window therefore begins with one request, and grows only while the requests
// hardly delay each other. One goroutine owns it.
type Window struct {
	size      int
	fastest   time.Duration // of all requests so far
	tolerance time.Duration // how much longer than that a request may take
}

// NewWindow takes the timeout of a request. The window doubles in each round trip, so the delay can
// reach twice the tolerance before the window shrinks.
func NewWindow(timeout time.Duration) *Window {
	return &Window{size: 1, fastest: timeout, tolerance: timeout / 4}
}

// note adjusts the window to the time that a request has taken.
func (w *Window) note(took time.Duration) {
	w.fastest = min(w.fastest, took)
	if took-w.fastest < w.tolerance {
		w.size = min(w.size+1, maxWindow)
	} else {
		w.size = max(w.size-1, 1)
	}
}

// Concurrently calls request for each item in turn, several at a time. It returns after the first
// failure, when the calls that have begun have ended.
func Concurrently[T any](ctx context.Context, w *Window, items []T, request func(T) error) error {
	results := make(chan result, maxWindow) // never closed
	running := 0
	var failed error
	finishOne := func() {
		r := <-results
		running--
		w.note(r.took)
		failed = cmp.Or(failed, r.err)
	}
	for _, one := range items {
		for running >= w.size {
			finishOne()
		}
		if failed != nil || ctx.Err() != nil {
			break
		}
		running++
		go func() { results <- timed(func() error { return request(one) }) }()
	}
	for running > 0 {
		finishOne()
	}
	return cmp.Or(context.Cause(ctx), failed)
}

// result is the outcome of a request.
type result struct {
	err  error
	took time.Duration
}

func timed(request func() error) result {
	began := time.Now()
	err := request()
	return result{err, time.Since(began)}
}
