//go:build long

package offsite

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"pando/test/harness/bucket"
	"pando/test/harness/must"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

func cpuSeconds(b *testing.B, s *server.Server) float64 {
	process, err := procfs.NewProc(s.PID())
	must.Succeed(b, err)
	stat, err := process.Stat()
	must.Succeed(b, err)
	return stat.CPUTime()
}

// BenchmarkPut compares the processor time of a PUT with and without uploads. Both servers get
// their load at the same time, so that a busy machine slows both.
func BenchmarkPut(b *testing.B) {
	for clients, count := range map[int]int{1: 30_000, 64: 500_000} {
		b.Run(fmt.Sprint("clients=", clients), func(b *testing.B) {
			store := bucket.Start(b)
			store.URL = strings.Replace(store.URL, "every=1s", "every=10s", 1)
			plain, uploading := server.Start(b, server.Options{}), server.Start(b, server.Options{Args: store.Flags()})
			uploading.AwaitLog(b, "began a chain")
			without, with := -cpuSeconds(b, plain), -cpuSeconds(b, uploading)
			load := func(s *server.Server) *exec.Cmd {
				return exec.Command(server.Build(b), "bench", "put", "--endpoints", s.Endpoint,
					fmt.Sprint("--clients=", clients), fmt.Sprint("--count=", count))
			}
			for b.Loop() {
				other := load(plain)
				must.Succeed(b, errors.Join(other.Start(), load(uploading).Run(), other.Wait()))
			}
			timing.Hold(11 * time.Second) // for the last upload: asking would cost processor time
			without, with = without+cpuSeconds(b, plain), with+cpuSeconds(b, uploading)
			b.ReportMetric(without*1e6/float64(b.N*count), "µs/PUT")
			b.ReportMetric(100*(with/without-1), "%more")
		})
	}
}

// BenchmarkUpload measures how much a member's memory grows while it uploads a base of 200 MiB.
func BenchmarkUpload(b *testing.B) {
	store, s := bucket.Start(b), server.Start(b, server.Options{})
	fill(b, s, 100)
	var most int64
	for b.Loop() {
		_ = s.Stop() // it ends by the signal
		store.Fail(down)
		s = server.Start(b, server.Options{Dir: s.Dir, Args: store.Flags()})
		server.Until(b, "an idle member", func() bool { return failures(b, s) > 2 })
		before := s.Memory("RssAnon")
		store.Fail(nil)
		awaitBase(b, s, func() { most = max(most, s.Memory("RssAnon")-before) })
	}
	b.ReportMetric(float64(most)/(1<<20), "MiB")
}

// BenchmarkRestore times a start with --restore, for a million keys that are all in the chain's log.
func BenchmarkRestore(b *testing.B) {
	for _, api := range []string{"v2", "v3"} {
		b.Run(api, func(b *testing.B) {
			store := bucket.Start(b)
			s := single(b, store)
			must.Succeed(b, exec.Command(server.Build(b), "bench", "fill", "--endpoints", s.Endpoint,
				"--keys=1000000", "--clients=256", fmt.Sprint("--v3=", api == "v3")).Run())
			awaitUpload(b, s)
			s.Kill()
			store.Fail(only("PUT", down)) // so that each round restores the same chain
			for b.Loop() {
				s = server.Launch(b, server.Options{Args: store.Flags("--restore=latest")})
				must.Succeed(b, s.Ready(10*time.Minute))
				b.ReportMetric(cpuSeconds(b, s), "CPU-s")
				s.Kill()
			}
		})
	}
}

// BenchmarkFailingRequests uploads a base of 1 GiB, while each request fails with a chance of 1 %.
// The base has to arrive at the first attempt.
func BenchmarkFailingRequests(b *testing.B) {
	store, random := bucket.Start(b), seeds.Rand(b)
	o := server.Options{Dir: b.TempDir()}
	s := server.Start(b, o)
	v3, value := content.Connect(b, s.Endpoint), make([]byte, 1<<20)
	for n := range 1024 {
		rand.Read(value)
		must.Return(b)(v3.Put(server.Context(b), fmt.Sprint(n), string(value)))
	}
	var mu sync.Mutex
	var failed atomic.Int64
	store.Fail(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		mu.Lock()
		fails := random.IntN(100) == 0
		mu.Unlock()
		if fails {
			failed.Add(1)
			refuses(http.StatusServiceUnavailable, "SlowDown")(w, r, store)
		} else {
			store.ServeHTTP(w, r)
		}
	})
	o.Args = store.Flags()
	for b.Loop() {
		s.Kill()
		s = server.Launch(b, o)
		awaitBase(b, s, func() {})
		if strings.Contains(s.Log(), "full offsite backup failed") {
			b.Fatal("the base has needed a second attempt")
		}
	}
	b.ReportMetric(float64(failed.Load()), "failed-requests")
}

// awaitBase waits for a large base, and calls meanwhile again and again.
func awaitBase(b *testing.B, s *server.Server, meanwhile func()) {
	server.Await(b, "the base", 10*time.Minute, func() error {
		meanwhile()
		if !strings.Contains(s.Log(), "began a chain") {
			return errors.New("not yet")
		}
		return nil
	})
}
