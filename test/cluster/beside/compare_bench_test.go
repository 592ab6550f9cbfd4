//go:build long

package etcd3

import (
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// BenchmarkComparison measures `pando migrate status` on one Pando and two members of etcd 3.3. Meanwhile
// one client writes to each etcd.
func BenchmarkComparison(b *testing.B) {
	c := cluster.Start(b, cluster.Options{Size: 3, Direct: true, Binary: cluster.At(b, need.OldEtcd(b, "3.3"))})
	pando := c.Members()[0]
	server.AwaitAnswer(b, pando.Endpoint+"/version", http.StatusOK, `"etcdcluster":"3.3`)
	pando.Stop()
	start(pando, cluster.At(b, ""))
	for _, keys := range []string{"10000", "100000"} {
		b.Run(keys, func(b *testing.B) {
			server.Pando(b, "bench", "fill", "--endpoints", pando.Endpoint, "--keys", keys, "--value-size", "100", "--clients", "128")
			usual := longestWrite(b, c.Without(pando), func() { timing.Hold(3 * time.Second) })
			var cpu, longest time.Duration
			var kilobytes int64
			for b.Loop() {
				status := exec.Command(server.Build(b), "migrate", "status", "--endpoints", pando.Endpoint)
				longest = max(longest, longestWrite(b, c.Without(pando), func() {
					out, err := status.CombinedOutput()
					if err != nil || !strings.Contains(string(out), "agree on m0, m1 and m2") {
						b.Errorf("%v\n%s", err, out)
					}
				}))
				cpu += status.ProcessState.UserTime() + status.ProcessState.SystemTime()
				kilobytes = max(kilobytes, status.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
			}
			b.ReportMetric(cpu.Seconds()/float64(b.N), "CPU-s")
			b.ReportMetric(float64(kilobytes)/1024, "MiB")
			b.ReportMetric(longest.Seconds(), "longest-write-s")
			b.ReportMetric(usual.Seconds(), "longest-write-before-s")
		})
	}
}

// longestWrite writes to each member while a function runs, and returns the longest time that a write took.
func longestWrite(b *testing.B, members []*cluster.Member, during func()) time.Duration {
	longest := make([]time.Duration, len(members))
	var stops []func()
	for i, m := range members {
		stops = append(stops, server.Repeat(b, 10*time.Millisecond, func(n int) {
			began := time.Now()
			if _, err := m.Put("/busy", fmt.Sprint(n)); err != nil {
				b.Error(err)
			}
			longest[i] = max(longest[i], time.Since(began))
		}))
	}
	during()
	for _, stop := range stops {
		stop()
	}
	return slices.Max(longest)
}
