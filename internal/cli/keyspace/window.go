package keyspace

import "time"

// maxWindow limits the requests that are under way at a time.
const maxWindow = 64

// window is how many requests may be under way at a time. Concurrent requests share round trips and
// syncs of the server's log. But etcd hashes the password of each v2 request, so it would let a full
// window time out. The window therefore begins with one request, and grows only while the requests
// hardly delay each other. One goroutine owns it.
type window struct {
	size      int
	fastest   time.Duration // of all requests so far
	tolerance time.Duration // how much longer than that a request may take
}

// newWindow takes the timeout of a request. The window doubles in each round trip, so the delay can
// reach twice the tolerance before the window shrinks.
func newWindow(timeout time.Duration) *window {
	return &window{size: 1, fastest: timeout, tolerance: timeout / 4}
}

// note adjusts the window to the time that a request has taken.
func (w *window) note(took time.Duration) {
	w.fastest = min(w.fastest, took)
	if took-w.fastest < w.tolerance {
		w.size = min(w.size+1, maxWindow)
	} else {
		w.size = max(w.size-1, 1)
	}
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
