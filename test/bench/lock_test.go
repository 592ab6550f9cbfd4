package bench

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// BenchmarkLockQueue counts the requests with which a queue of `pando lock -n 3` is served. Ten times
// the waiters should cost at most 30 times the requests. In "mixed", the two releases take turns.
func BenchmarkLockQueue(b *testing.B) {
	this, last := server.Build(b), server.LastRelease(b)
	for name, programs := range map[string][]string{"this": {this}, "last-release": {last}, "mixed": {this, last}} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				few, many := serveLockQueue(b, programs, 15), serveLockQueue(b, programs, 150)
				b.ReportMetric(few, "requests-of-15")
				b.ReportMetric(many, "requests-of-150")
				b.ReportMetric(many/few, "ratio")
			}
		})
	}
}

// serveLockQueue lets all waiters queue behind three holders, and returns the number of their requests.
// The long TTL keeps out the refreshes, whose number depends on the machine's speed.
func serveLockQueue(b *testing.B, programs []string, waiters int) float64 {
	s := server.Start(b, server.Options{})
	defer s.Kill()
	member, err := url.Parse(s.Endpoint)
	must.Succeed(b, err)
	forward := httputil.NewSingleHostReverseProxy(member)
	forward.ErrorHandler = func(http.ResponseWriter, *http.Request, error) {} // a waiter has ended its watch
	var requests atomic.Int64
	counter := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		forward.ServeHTTP(w, r)
	}))
	defer counter.Close()

	const holders = 3
	for i := range holders {
		server.Put(b, s.Endpoint, fmt.Sprintf("/_locks/q/%020d", i), "holder")
	}
	var queue []*server.Server
	for i := range waiters {
		args := strings.Fields("--no-sync --timeout 1m --endpoints " + counter.URL + " lock -n 3 --ttl 3600 q -- true")
		queue = append(queue, server.LaunchCommand(b, "a waiter", exec.Command(programs[i%len(programs)], args...)))
	}
	length := func() int { return strings.Count(server.Get(b, s.Endpoint+"/v2/keys/_locks/q"), `"value"`) }
	server.Until(b, "all waiters have joined", func() bool { return length() == holders+waiters })
	for i := range holders {
		server.Do(b, s.Endpoint, http.MethodDelete, fmt.Sprintf("/v2/keys/_locks/q/%020d", i))
	}
	for left := length(); left > 0; left = length() { // the whole queue may outlast the harness's patience
		server.Until(b, "the queue has moved", func() bool { return length() < left })
	}
	for _, waiter := range queue {
		waiter.Exits(b, 0)
	}
	return float64(requests.Load())
}
