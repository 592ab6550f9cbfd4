package bench

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// BenchmarkLatestHistory asks one of three members for the newest hundred changes of a busy directory
// and of a quiet key. A million writes fill the default history. The figures are the CPU time of all
// members. In "mixed", the two other members run the last release.
//
//	go test -run '^$' -bench LatestHistory -benchtime 1x -timeout 1h ./test/bench
func BenchmarkLatestHistory(b *testing.B) {
	const writes = 1_000_000
	now, last := cluster.At(b, ""), cluster.At(b, server.LastRelease(b))
	c := cluster.Start(b, cluster.Options{Size: 3, Binary: last, Direct: true})
	written := 0
	for _, size := range []struct {
		name   string
		writes int
	}{{"tenth", writes / 10}, {"full", writes}} {
		write(b, strings.TrimPrefix(c.AwaitLeader().Endpoint, "http://"), writers, repeated(size.writes-written))
		written = size.writes
		for _, run := range []struct {
			name         string
			asked, peers cluster.Binary
		}{{"last-release", last, last}, {"mixed", now, last}, {"pando", now, now}} {
			restartAs(c, run.asked, run.peers, run.peers)
			b.Run(size.name+"/"+run.name, func(b *testing.B) {
				for b.Loop() {
					b.ReportMetric(historyCost(b, c, "key=/load&recursive=true&last=100"), "cpu-ms-busy")
					b.ReportMetric(historyCost(b, c, "key=/quiet&last=100"), "cpu-ms-quiet")
				}
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}

// repeated hands out a thousand keys in turn, n times in all.
func repeated(n int) func() (string, bool) {
	var count atomic.Int64
	return func() (string, bool) {
		i := count.Add(1)
		return keyPath(i % 1000), i <= int64(n)
	}
}

func restartAs(c *cluster.Cluster, binaries ...cluster.Binary) {
	c.StopAll()
	for i, m := range c.Members() {
		m.Become(binaries[i])
	}
	c.StartAll()
}

// historyCost is the least CPU time of a few requests, in milliseconds.
func historyCost(b *testing.B, c *cluster.Cluster, query string) float64 {
	used := func() (sum time.Duration) {
		for _, m := range c.Members() {
			sum += processorTime(b, m.Process())
		}
		return sum
	}
	var costs []time.Duration
	for began := used(); len(costs) < 9 && used()-began < 2*time.Second; {
		before := used()
		_, err := server.FetchOK(http.DefaultClient, "GET", c.Members()[0].Endpoint+"/v2/history?"+query, "")
		must.Succeed(b, err)
		costs = append(costs, used()-before)
	}
	return slices.Min(costs).Seconds() * 1000
}
