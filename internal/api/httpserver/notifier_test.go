package httpserver

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// notifier is a handler with responses that wait for notify: /wait for one line, /stream for all lines up to "end".
// They are parked if that is possible. /echo/... answers with its path, and what came as a body.
type notifier struct {
	t              testing.TB
	started, ended atomic.Int64
	mu             sync.Mutex
	waiters        map[*waiter]struct{}
	// closing is closed when the test ends. net/http does not notice that a client has gone if its next request has begun.
	closing chan struct{}
}

func newNotifier(t testing.TB) *notifier {
	return &notifier{t: t, waiters: map[*waiter]struct{}{}, closing: make(chan struct{})}
}

// waiter is one response that waits.
type waiter struct {
	notifier *notifier
	path     string
	stream   bool
	wake     func()
	mu       sync.Mutex
	lines    []string
	inside   atomic.Bool // write or end is running
	ends     atomic.Int32
}

func (b *notifier) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch path := r.URL.Path; {
	case strings.HasPrefix(path, "/echo"):
		body, err := io.ReadAll(r.Body)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprintf(w, "%s %s %s", r.Method, path, body)
	case path == "/panics":
		panic("as it was asked to")
	default:
		b.wait(w, r)
	}
}

func (b *notifier) wait(w http.ResponseWriter, r *http.Request) {
	l := &waiter{notifier: b, path: r.URL.Path, stream: strings.HasPrefix(r.URL.Path, "/stream")}
	parker, parks := w.(*response)
	signal := make(chan struct{}, 1)
	l.wake = func() {
		select {
		case signal <- struct{}{}:
		default:
		}
	}
	if parks {
		l.wake = parker.Waker()
	}
	b.started.Add(1)
	b.mu.Lock()
	b.waiters[l] = struct{}{}
	b.mu.Unlock()
	w.WriteHeader(http.StatusOK)
	if parks {
		parker.Park(l.write, l.end)
		if r.URL.Path == "/wait/panics" {
			panic("after Park")
		}
		return
	}
	defer l.end()
	_ = http.NewResponseController(w).Flush()
	for !l.write(w) {
		_ = http.NewResponseController(w).Flush()
		select {
		case <-signal:
		case <-r.Context().Done():
			return
		case <-b.closing:
			return
		}
	}
}

// write writes the lines that there are. It panics at "panic".
func (l *waiter) write(w http.ResponseWriter) (done bool) {
	if l.inside.Swap(true) || l.ends.Load() > 0 {
		l.notifier.t.Error("write runs twice at the same time, or after the end")
	}
	defer l.inside.Store(false)
	for {
		l.mu.Lock()
		if len(l.lines) == 0 {
			l.mu.Unlock()
			return false
		}
		line := l.lines[0]
		l.lines = l.lines[1:]
		l.mu.Unlock()
		if line == "panic" {
			panic("a line asks for it")
		}
		if _, err := io.WriteString(w, line+"\n"); err != nil || !l.stream || line == "end" {
			return true
		}
	}
}

func (l *waiter) end() {
	if l.inside.Load() {
		l.notifier.t.Error("it ends while write runs")
	}
	if l.ends.Add(1) != 1 {
		l.notifier.t.Error("it ends twice")
	}
	l.notifier.mu.Lock()
	delete(l.notifier.waiters, l)
	l.notifier.mu.Unlock()
	l.notifier.ended.Add(1)
	l.wake() // as the end of a stream of events does
}

// notify sends a line to all responses that wait for path, or with "" to all, and returns how many there are.
func (b *notifier) notify(path, line string) (n int) {
	b.mu.Lock()
	var those []*waiter
	for l := range b.waiters {
		if path == "" || path == l.path {
			those = append(those, l)
		}
	}
	b.mu.Unlock()
	for _, l := range those {
		l.mu.Lock()
		l.lines = append(l.lines, line)
		l.mu.Unlock()
		l.wake()
	}
	return len(those)
}

// waiting is how many answers wait.
func (b *notifier) waiting() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiters)
}
