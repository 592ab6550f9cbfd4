//go:build long

package raw

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// cpuOf returns the nanoseconds for which the threads of a server have run.
func cpuOf(b *testing.B, s *server.Server) (sum float64) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", s.PID()))
	must.Succeed(b, err)
	for _, file := range threads {
		var ran float64
		must.Return(b)(fmt.Sscan(string(must.Read(b, file)), &ran))
		sum += ran
	}
	return sum
}

// BenchmarkGet reports the server's CPU for a GET on each route. The routes take turns, so that a
// busy machine slows both alike.
func BenchmarkGet(b *testing.B) {
	const perTurn = 500
	s := server.Start(b, server.Options{})
	for _, size := range []int{100, 4000, 100_000} {
		b.Run(fmt.Sprintf("bytes=%d", size), func(b *testing.B) {
			server.Put(b, s.Endpoint, "/k", strings.Repeat("v", size))
			c, took := server.Dial(b, s.Endpoint), map[string]float64{"keys": 0, "raw": 0}
			must.Succeed(b, c.SetDeadline(time.Time{}))
			in := bufio.NewReader(c)
			for b.Loop() {
				for route := range took {
					before := cpuOf(b, s)
					for range perTurn {
						must.Return(b)(io.WriteString(c, "GET /v2/"+route+"/k HTTP/1.1\r\nHost: localhost\r\n\r\n"))
						resp, err := http.ReadResponse(in, nil)
						must.Succeed(b, err)
						if n, err := io.Copy(io.Discard, resp.Body); err != nil || n < int64(size) {
							b.Fatal(resp.Status, n, err)
						}
					}
					took[route] += cpuOf(b, s) - before
				}
			}
			for route, ns := range took {
				b.ReportMetric(ns/perTurn/float64(b.N), route+"-cpu-ns/GET")
			}
		})
	}
}

// heapOf returns the bytes that a server has in use after garbage collections.
func heapOf(b *testing.B, s *server.Server) float64 {
	for range 2 { // the second empties the pools
		server.Get(b, s.Endpoint+"/debug/pprof/heap?gc=1")
	}
	var vars struct {
		Memstats struct{ HeapAlloc, StackInuse float64 }
	}
	server.GetJSON(b, s.Endpoint+"/debug/vars", &vars)
	return vars.Memstats.HeapAlloc + vars.Memstats.StackInuse
}

// BenchmarkWaiting reports the server's memory for each of 10,000 waiting requests, with its connection.
func BenchmarkWaiting(b *testing.B) {
	const count = 10_000
	for _, query := range []string{"wait=true", "wait=true&waitTimeout=3600"} {
		for _, route := range []string{"keys", "raw"} {
			b.Run(route+"?"+query, func(b *testing.B) {
				for b.Loop() {
					s := server.Start(b, server.Options{Args: []string{"--enable-pprof"}})
					before := heapOf(b, s)
					var all []net.Conn
					for i := range count {
						all = append(all, server.Dial(b, s.Endpoint))
						must.Return(b)(fmt.Fprintf(all[i], "GET /v2/%s/hosts/%d?%s HTTP/1.1\r\nHost: localhost\r\n\r\n", route, i, query))
						if len(all)%100 == 0 { // or the server keeps the goroutines of a burst
							server.Until(b, "all wait", func() bool { return server.Watchers(b, s.Endpoint) == len(all) })
						}
					}
					b.ReportMetric((heapOf(b, s)-before)/count, "bytes/request")
					s.Kill()
					for _, c := range all {
						c.Close()
					}
				}
			})
		}
	}
}
