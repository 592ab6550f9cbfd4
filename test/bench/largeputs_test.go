package bench

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// BenchmarkLargePuts has one client overwrite one v2 key with values that differ. The measurement begins
// when the event history is full. A PUT that fails or times out fails the benchmark. The bytes are those
// that iotop counts, so $TMPDIR has to be on a disk.
//
//	PANDO_BENCH_ETCD=/usr/bin/etcd go test -run '^$' -bench LargePuts -benchtime 1x ./test/bench
func BenchmarkLargePuts(b *testing.B) {
	for _, load := range []largePuts{
		{name: "64KiB", size: 64 << 10, warmUp: 1000, writes: 3000},
		{name: "64KiB-pauses", size: 64 << 10, warmUp: 1000, writes: 3000, pauseEvery: 200},
		{name: "1MB", size: 1_000_000, warmUp: 150, writes: 500, memory: "2048"},
		{name: "1MB-unlimited", size: 1_000_000, writes: 1300},
	} {
		b.Run(load.name, func(b *testing.B) { eachProgram(b, load.measure) })
	}
}

type largePuts struct {
	name           string
	size           int
	warmUp, writes int
	pauseEvery     int    // writes; 0 is never
	memory         string // Pando's --memory-limit, which bounds its history; "" is the default
}

func (l largePuts) measure(b *testing.B, o server.Options) {
	o.Args = []string{"--enable-v2"}
	if o.Binary == "" && l.memory != "" {
		o.Args = append(o.Args, "--memory-limit", l.memory)
	}
	for b.Loop() {
		s := server.Start(b, o)
		l.put(b, s, l.warmUp)
		cpuBefore, bytesBefore := usage(b, s)
		longest := l.put(b, s, l.writes)
		cpu, bytes := usage(b, s)
		b.ReportMetric((bytes-bytesBefore)/float64(l.writes*l.size), "disk-B/value-B")
		b.ReportMetric((cpu-cpuBefore)*1e6/float64(l.writes), "cpu-µs/put")
		b.ReportMetric(longest.Seconds()*1000, "max-ms")
		s.Kill()
	}
}

func (l largePuts) put(b *testing.B, s *server.Server, n int) (longest time.Duration) {
	c, padding := server.HTTPClient(nil), strings.Repeat("v", l.size-8)
	for i := 1; i <= n; i++ {
		began := time.Now()
		_, err := server.FetchOK(c, "PUT", s.Endpoint+"/v2/keys/key", fmt.Sprintf("value=%08d%s", i, padding), formHeader...)
		must.Succeed(b, err)
		longest = max(longest, time.Since(began))
		if l.pauseEvery > 0 && i%l.pauseEvery == 0 {
			timing.Hold(500 * time.Millisecond)
		}
	}
	return longest
}

var formHeader = []string{"Content-Type", "application/x-www-form-urlencoded"}

// usage returns the CPU seconds that a server has used so far, and the bytes that it has written to files.
func usage(b *testing.B, s *server.Server) (cpu, bytes float64) {
	process, err := procfs.NewProc(s.PID())
	must.Succeed(b, err)
	stat, err := process.Stat()
	must.Succeed(b, err)
	written, err := process.IO()
	must.Succeed(b, err)
	return stat.CPUTime(), float64(written.WriteBytes)
}
