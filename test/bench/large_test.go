package bench

import (
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// eachProgram runs a benchmark with Pando, and with the etcd that PANDO_BENCH_ETCD names.
func eachProgram(b *testing.B, run func(*testing.B, server.Options)) {
	b.Run("pando", func(b *testing.B) { run(b, server.Options{}) })
	if etcd := os.Getenv("PANDO_BENCH_ETCD"); etcd != "" {
		b.Run("etcd", func(b *testing.B) { run(b, server.Options{Binary: etcd}) })
	}
}

// BenchmarkLargeValues has 100,000 v3 keys of 2 KB. Memory is without mapped files.
//
//	go test -run '^$' -bench 'LargeValues|MillionKeys' -benchtime 1x ./test/bench
func BenchmarkLargeValues(b *testing.B) {
	eachProgram(b, func(b *testing.B, o server.Options) {
		for b.Loop() {
			s := server.Start(b, o)
			generate(b, s, "fill", "--keys", "100000", "--value-size", "2000", "--clients", "64")
			c, before := content.Connect(b, s.Endpoint), s.Memory("RssAnon")
			most := peakMemory(s, func() {
				var readers sync.WaitGroup
				for range 8 {
					readers.Go(func() {
						r, err := c.Get(b.Context(), "\x00", clientv3.WithFromKey(), clientv3.WithLimit(25_000))
						if err != nil || len(r.Kvs) != 25_000 {
							b.Errorf("a range of 25,000 keys: %v", err)
						}
					})
				}
				readers.Wait()
			})
			b.ReportMetric(megabytes(most-before), "MB-for-8-ranges")
			longest := longestPut(b, c, func() { must.Succeed(b, errorOf(c.Defragment(b.Context(), s.Endpoint))) })
			b.ReportMetric(longest.Seconds()*1000, "ms-put-beside-defrag")
			restart(b, s, o)
		}
	})
}

// BenchmarkMillionKeys has a million v3 keys of 100 bytes.
func BenchmarkMillionKeys(b *testing.B) {
	eachProgram(b, func(b *testing.B, o server.Options) {
		for b.Loop() {
			s := server.Start(b, o)
			most := peakMemory(s, func() { generate(b, s, "fill", "--keys", "1000000", "--clients", "64") })
			b.ReportMetric(megabytes(most), "MB-under-load")
			restart(b, s, o)
		}
	})
}

// generate runs a v3 workload of `pando bench`.
func generate(b *testing.B, s *server.Server, workload string, flags ...string) {
	args := append([]string{"bench", workload, "--v3", "--endpoints", s.Endpoint}, flags...)
	if out, err := exec.CommandContext(b.Context(), server.Build(b), args...).CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
}

// restart reports the memory of the next process on the directory: a second after it has served a
// key, and when it has counted all keys.
func restart(b *testing.B, s *server.Server, o server.Options) {
	_ = s.Stop() // etcd ends by the signal
	o.Dir = s.Dir
	s = server.Start(b, o)
	c := content.Connect(b, s.Endpoint)
	must.Succeed(b, errorOf(c.Get(b.Context(), "/beside")))
	timing.Hold(time.Second)
	b.ReportMetric(megabytes(s.Memory("RssAnon")), "MB-restarted")
	must.Succeed(b, errorOf(c.Get(b.Context(), "\x00", clientv3.WithFromKey(), clientv3.WithCountOnly())))
	b.ReportMetric(megabytes(s.Memory("RssAnon")), "MB-counted")
}

// repeatDuring calls step again and again until work returns.
func repeatDuring(work, step func()) {
	done := make(chan struct{})
	var stepper sync.WaitGroup
	defer stepper.Wait()
	defer close(done)
	stepper.Go(func() {
		for {
			step()
			select {
			case <-done:
				return
			case <-time.After(time.Millisecond):
			}
		}
	})
	work()
}

func peakMemory(s *server.Server, work func()) (most int64) {
	repeatDuring(work, func() { most = max(most, s.Memory("RssAnon")) })
	return most
}

func longestPut(b *testing.B, c *clientv3.Client, work func()) (longest time.Duration) {
	repeatDuring(work, func() {
		began := time.Now()
		if _, err := c.Put(b.Context(), "/beside", fmt.Sprint(began)); err != nil {
			b.Error(err)
		}
		longest = max(longest, time.Since(began))
	})
	return longest
}

func megabytes(n int64) float64 { return float64(n) / 1e6 }
