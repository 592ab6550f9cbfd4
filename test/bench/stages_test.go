package bench

import (
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"pando/test/harness/server"
)

// serialStages are the steps of a v2 PUT that more processors do not speed up, by the end of a
// function's name. A sample counts for every stage on its stack: a poller that runs the raft loop
// reads no request meanwhile.
var serialStages = map[string]string{
	pollerLoop:                 "poller",
	"raft.(*loop).rounds":      "raft",
	"raft.(*disk).carryOut":    "log",
	"raft.(*applier).carryOut": "apply",

	// etcd 3.4
	"raft.(*node).run":                   "raft",
	"etcdserver.(*raftNode).start.func1": "log",
	"etcdserver.(*EtcdServer).applyAll":  "apply",
}

const pollerLoop = "httpserver.(*poller).run"

// BenchmarkSerialStages profiles a server with GOMAXPROCS=16 while 64 clients write small v2 values. It
// reports the CPU time of each serial stage per PUT, and the rate at which the busiest stage would fill a
// core. That ceiling is computed: a machine with fewer cores shows no contention for locks, and the
// poller's time is divided evenly among its goroutines.
//
//	PANDO_BENCH_ETCD=/usr/bin/etcd go test -run '^$' -bench SerialStages -benchtime 3x ./test/bench
func BenchmarkSerialStages(b *testing.B) {
	eachProgram(b, func(b *testing.B, o server.Options) {
		o.Args, o.Env = []string{"--enable-v2", "--enable-pprof"}, []string{"GOMAXPROCS=16"}
		s := server.Start(b, o)
		pollers := strings.Count(server.Get(b, s.Endpoint+"/debug/pprof/goroutine?debug=2"), pollerLoop+"(")
		var puts, total float64
		stages := map[string]float64{} // microseconds
		for b.Loop() {
			var profile string
			puts += putDuring(b, s, func() { profile = server.Get(b, s.Endpoint+"/debug/pprof/profile?seconds=10") })
			for _, sample := range readProfile(b, profile) {
				micros := sample.cpu.Seconds() * 1e6
				total += micros
				for _, function := range sample.stack {
					if stage, ok := serialStages[path.Base(function)]; ok {
						stages[stage] += micros
					}
				}
			}
		}
		var busiest float64
		for stage, micros := range stages {
			if stage == "poller" {
				micros /= float64(pollers)
			}
			b.ReportMetric(micros/puts, stage+"-µs/put")
			busiest = max(busiest, micros/puts)
		}
		if len(stages) < 3 {
			b.Fatalf("the profile has only the stages %v; has a function been renamed?", stages)
		}
		b.ReportMetric(total/puts, "cpu-µs/put")
		b.ReportMetric(busiest, "busiest-µs/put")
		b.ReportMetric(1e6/busiest, "ceiling-puts/s")
	})
}

// putDuring has many clients write until work returns, and returns the number of their writes.
func putDuring(b *testing.B, s *server.Server, work func()) float64 {
	var puts atomic.Int64
	var clients sync.WaitGroup
	defer clients.Wait()
	done := make(chan struct{})
	defer close(done)
	next, form := during(done, 10_000), "value="+strings.Repeat("v", valueSize)
	for range writers {
		clients.Go(func() {
			c := server.HTTPClient(nil) // the lean client cannot read etcd's chunked responses
			defer c.CloseIdleConnections()
			for key, ok := next(); ok; key, ok = next() {
				if _, err := server.FetchOK(c, "PUT", s.Endpoint+"/v2/keys"+key, form, formHeader...); err != nil {
					b.Error(err)
					return
				}
				puts.Add(1)
			}
		})
	}
	work()
	return float64(puts.Load())
}
