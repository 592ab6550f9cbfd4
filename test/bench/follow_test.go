package bench

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// launch starts a command that runs until the benchmark ends.
func (c treeClient) launch(line string) *server.Server {
	return server.LaunchCommand(c.b, line, exec.Command(c.binary, strings.Fields(line)...))
}

// BenchmarkDistantMirror mirrors 2,000 live keys with a TTL of 10 s to a server that is 30 ms away. After
// the first copy, or three TTLs at most, it counts the copies each second for two TTLs, and reports the
// lowest count.
//
//	go test -run '^$' -bench 'DistantMirror|FollowRemovedDirectory' -benchtime 1x ./test/bench
func BenchmarkDistantMirror(b *testing.B) {
	const keys, ttl = 2000, 10 * time.Second
	for _, v3 := range []bool{false, true} {
		api := fmt.Sprint("--v3=", v3)
		b.Run(api[2:], func(b *testing.B) {
			withTreeClients(b, func(b *testing.B, start func() treeClient) {
				for b.Loop() {
					from, to := start(), start()
					to.run("", api+" set /first 1")
					content.Register(b, from.s.Endpoint, v3, keys, ttl)
					distant := cluster.Distant(b, to.s.Endpoint, 30*time.Millisecond)
					mirror := from.launch(fmt.Sprintf("mirror %s %s/c %s/c", api, from.s.Endpoint, distant))
					for end := time.Now().Add(3 * ttl); time.Now().Before(end) && !strings.Contains(mirror.Log(), " created"); {
						timing.Hold(time.Second)
					}
					fewest := keys
					for range 2 * ttl / time.Second {
						timing.Hold(time.Second)
						_, list := to.run("", api+" ls -r /")
						fewest = min(fewest, strings.Count(list, "/c/"))
					}
					b.ReportMetric(float64(fewest), "fewest-of-2000")
				}
			})
		})
	}
}

// BenchmarkMirrorDelay changes 500 keys at the source, and reports how much later a destination that is
// 30 ms away has the last change. The floor is 2 s.
//
//	go test -run '^$' -bench MirrorDelay -benchtime 1x ./test/bench
func BenchmarkMirrorDelay(b *testing.B) {
	const changes = 500
	withTreeClients(b, func(b *testing.B, start func() treeClient) {
		for b.Loop() {
			from, to := start(), start()
			server.Put(b, from.s.Endpoint, "/c/first", "")
			distant := cluster.Distant(b, to.s.Endpoint, 30*time.Millisecond)
			from.launch(fmt.Sprintf("mirror --prune %s/c %s/c", from.s.Endpoint, distant)).AwaitLog(b, " created")
			for i := range changes {
				server.Put(b, from.s.Endpoint, fmt.Sprint("/c/k", i), "new")
			}
			changed := time.Now()
			to.run("", fmt.Sprint("get --wait /c/k", changes-1))
			b.ReportMetric(time.Since(changed).Seconds(), "s-behind")
		}
	})
}

// BenchmarkFollowRemovedDirectory reports the CPU time that client.Follow, in `watch --forever`, spends
// on a removed directory with one key while it follows 200,000 keys.
func BenchmarkFollowRemovedDirectory(b *testing.B) {
	const keys, removals = 200_000, 500
	var file strings.Builder
	for i := range keys {
		fmt.Fprintf(&file, `"k%06d":"",`, i)
	}
	withTreeClients(b, func(b *testing.B, start func() treeClient) {
		for b.Loop() {
			c := start()
			c.run("{"+file.String()+`"last":""}`, "import --to /a")
			for i := range removals {
				server.Put(b, c.s.Endpoint, fmt.Sprintf("/a/job%d/k", i), "")
			}
			watch := c.launch("--timeout 1m --endpoints " + c.s.Endpoint + " watch --forever -r /a")
			server.Until(b, "the watch has begun", func() bool {
				server.Put(b, c.s.Endpoint, "/a/begun", "")
				timing.Hold(time.Second)
				return strings.Contains(watch.Log(), "/a/begun")
			})
			before := runTime(b, watch.PID())
			for i := range removals {
				server.Do(b, c.s.Endpoint, http.MethodDelete, fmt.Sprintf("/v2/keys/a/job%d?recursive=true", i))
			}
			watch.AwaitLog(b, fmt.Sprint("/a/job", removals-1))
			b.ReportMetric((runTime(b, watch.PID())-before).Seconds()*1000/removals, "ms-per-directory")
		}
	})
}

// runTime returns the CPU time that a process on Linux has used so far.
func runTime(b *testing.B, pid int) (sum time.Duration) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	must.Succeed(b, err)
	for _, name := range threads {
		nanoseconds, err := strconv.ParseInt(strings.Fields(string(must.Read(b, name)))[0], 10, 64)
		must.Succeed(b, err)
		sum += time.Duration(nanoseconds)
	}
	return sum
}
