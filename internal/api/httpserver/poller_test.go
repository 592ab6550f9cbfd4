package httpserver

import (
	"io"
	"net/http"
	"runtime"
	"sync/atomic"
	"testing"
	"time"
)

// With sixteen processors, four requests are in the poller's hands at once.
func TestManyProcessorsShareThePoller(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(16))
	const pollers = 4
	var inPoller atomic.Int64
	release := make(chan struct{})
	g := newRigParkingAfter(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if w.(*response).inPoller {
			inPoller.Add(1)
			select {
			case <-release:
			case <-t.Context().Done():
			}
		}
		_, _ = io.WriteString(w, r.URL.Path)
	}), Options{Brief: func(*http.Request) bool { return true }}, time.Millisecond)
	var clients []*client
	for range pollers {
		c := g.dial()
		c.send(get("/first"))
		c.hears("/first")
		clients = append(clients, c)
	}
	g.eventually("all are parked", func() bool { return g.parked() == pollers })
	for i, c := range clients {
		c.send(put("/second"))
		g.eventually("another goroutine of the poller has the request", func() bool { return inPoller.Load() == int64(i+1) })
	}
	close(release)
	for _, c := range clients {
		c.hears("/second")
	}
}
