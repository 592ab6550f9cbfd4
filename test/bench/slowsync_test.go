package bench

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// BenchmarkSlowSyncs has 64 clients write values of 16 KB to a server whose syncs are slow, so that its
// next log segment has to be ready often. The last release takes turns with it. It needs root and strace.
//
//	go test -run '^$' -bench SlowSyncs -benchtime 3x ./test/bench
func BenchmarkSlowSyncs(b *testing.B) {
	for _, delay := range []time.Duration{10 * time.Millisecond, 50 * time.Millisecond} {
		b.Run(fmt.Sprint(delay), func(b *testing.B) {
			var own, last float64
			for b.Loop() {
				own += putsWithSlowSyncs(b, server.Build(b), delay)
				last += putsWithSlowSyncs(b, server.LastRelease(b), delay)
			}
			b.ReportMetric(own/float64(b.N), "put/s")
			b.ReportMetric(own/last, "of-last-release")
		})
	}
}

func putsWithSlowSyncs(b *testing.B, binary string, delay time.Duration) (perSecond float64) {
	m := cluster.Start(b, cluster.Options{Size: 1, Binary: cluster.At(b, binary), Direct: true}).Members()[0]
	defer m.Kill()
	defer m.DelaySyncs(delay)()
	var found struct{ Throughput, Errors float64 }
	must.Succeed(b, json.Unmarshal([]byte(server.Pando(b, "bench", "put", "--json", "--endpoints", m.Endpoint,
		"--duration", "8s", "--clients", "64", "--value-size", "16000")), &found))
	if found.Errors > 0 {
		b.Errorf("%v writes of %s have failed", found.Errors, binary)
	}
	return found.Throughput
}
