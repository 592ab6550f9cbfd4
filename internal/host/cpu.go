package host

import (
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

const (
	// period is how long an answer holds. The kernel counts in hundredths of a second.
	period = 100 * time.Millisecond
	// A machine becomes saturated when it is busy for more than high of its time, and stays so down
	// to low: what a caller saves meanwhile must not end the saving.
	high, low = 0.85, 0.75
	// leastOwn is the share of one processor that this process has to use. Below it, others cause the load.
	leastOwn = 0.35
)

// CPUMeter is for one goroutine at a time. The zero value is ready for use.
type CPUMeter struct {
	at         time.Time
	busy, idle float64       // seconds since the machine's start
	own        time.Duration // CPU time of this process
	saturated  bool
}

// Saturated reports whether the processors have been nearly always busy since the last look at
// them, and this process has had a part in it. It is false if /proc does not say.
func (m *CPUMeter) Saturated(now time.Time) bool {
	if now.Sub(m.at) >= period {
		m.update(now, readCPUStat(), ownCPUTime())
	}
	return m.saturated
}

// update counts the time of niced processes as idle, because they give way. It counts stolen time twice:
// while the hypervisor withholds one processor, another idles until the stalled thread goes on.
func (m *CPUMeter) update(now time.Time, t procfs.CPUStat, own time.Duration) {
	busy, idle := t.User+t.System+t.IRQ+t.SoftIRQ+2*t.Steal, t.Idle+t.Iowait+t.Nice-t.Steal
	used, all := busy-m.busy, busy-m.busy+idle-m.idle
	working := (own - m.own).Seconds() > leastOwn*now.Sub(m.at).Seconds()
	m.saturated = working && all > 0 && (used > high*all || m.saturated && used > low*all)
	m.at, m.busy, m.idle, m.own = now, busy, idle, own
}

func ownCPUTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &t) // 0 never looks saturated
	return time.Duration(t.Nano())
}

// readCPUStat returns zeros after an error.
func readCPUStat() procfs.CPUStat {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return procfs.CPUStat{}
	}
	stat, _ := proc.Stat()
	return stat.CPUTotal
}
