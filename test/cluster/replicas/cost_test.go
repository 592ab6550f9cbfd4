//go:build long

package replicas

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"pando/test/harness/managed"
	"pando/test/harness/must"
)

// BenchmarkReplicaCost measures what each of four replicas adds to the leader's work for a v3 put of
// 100 bytes, beside three voters and with TLS. An iteration is a short turn with the replicas
// running, stopped by SIGSTOP, and killed, so that a busy machine slows all alike. Figures are
// medians; those of a replica are the difference to the turn with killed ones.
//
//	go test -tags long -run '^$' -bench ReplicaCost -benchtime 9x ./test/cluster/replicas
func BenchmarkReplicaCost(b *testing.B) {
	const replicas = 4
	for _, writers := range []int{1, 64} {
		b.Run(fmt.Sprintf("writers=%d", writers), func(b *testing.B) {
			all := managed.Start(b, 3+replicas, "--voters", "3")
			r := awaitRoles(b, all[0], all, 3)
			figures := map[string][]float64{}
			note := func(unit string, value float64) { figures[unit] = append(figures[unit], value) }
			for b.Loop() {
				running := costOf(b, r.leader, writers)
				for _, m := range r.replicas {
					m.Signal(syscall.SIGSTOP)
				}
				frozen := costOf(b, r.leader, writers)
				for _, m := range r.replicas {
					m.Kill()
				}
				dead := costOf(b, r.leader, writers)
				for _, m := range r.replicas {
					m.Restart(b)
					m.Await(b)
				}
				note("cpu-µs/put", dead.cpu)
				note("cpu-µs/replica", (running.cpu-dead.cpu)/replicas)
				note("bytes/replica", (running.bytes-dead.bytes)/replicas)
				note("cpu-µs/frozen-replica", (frozen.cpu-dead.cpu)/replicas)
				note("%-time-beside-frozen", 100*frozen.seconds/dead.seconds)
			}
			b.ReportMetric(0, "ns/op")
			for unit, values := range figures {
				slices.Sort(values)
				b.ReportMetric(values[len(values)/2], unit)
			}
		})
	}
}

// cost is what a put takes of the leader.
type cost struct {
	cpu     float64 // microseconds
	bytes   float64 // written to sockets and files
	seconds float64
}

func costOf(b *testing.B, leader *managed.Member, writers int) cost {
	c, value := v3(b, leader), strings.Repeat("v", 100)
	defer c.Close()
	put := func(each int) {
		var all sync.WaitGroup
		for w := range writers {
			all.Go(func() {
				for range each {
					if _, err := c.Put(b.Context(), fmt.Sprint("/load/", w), value); err != nil {
						b.Error(err)
						return
					}
				}
			})
		}
		all.Wait()
	}
	put(2)
	each := max(500/writers, 60)
	before := usedBy(b, leader.PID())
	put(each)
	after, puts := usedBy(b, leader.PID()), float64(each*writers)
	return cost{(after.cpu - before.cpu) / puts, (after.bytes - before.bytes) / puts, (after.seconds - before.seconds) / puts}
}

// usedBy reads the clock of clock_getcpuclockid(3), and wchar of proc_pid_io(5).
func usedBy(b *testing.B, pid int) (c cost) {
	var t unix.Timespec
	must.Succeed(b, unix.ClockGettime(int32(^pid<<3|2), &t))
	var read float64
	text := valueOf(os.ReadFile(fmt.Sprintf("/proc/%d/io", pid)))(b)
	valueOf(fmt.Sscanf(string(text), "rchar: %f\nwchar: %f", &read, &c.bytes))(b)
	c.cpu, c.seconds = float64(t.Nano())/1e3, time.Since(began).Seconds()
	return c
}

var began = time.Now()
