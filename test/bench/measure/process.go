package measure

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"pando/test/harness/server"
)

// cpuTime is what processes have used so far, in user and in kernel mode.
func cpuTime(servers ...*server.Server) (sum time.Duration, err error) {
	for _, s := range servers {
		var used unix.Timespec // by the clock of clock_getcpuclockid(3); /proc is too coarse for idle members
		if err := unix.ClockGettime(int32(^s.PID()<<3|2), &used); err != nil {
			return 0, fmt.Errorf("the CPU time of process %d: %w", s.PID(), err)
		}
		sum += time.Duration(used.Nano())
	}
	return sum, nil
}

// resident is the memory that a process has now, in bytes; 0 if it has ended.
func resident(s *server.Server) float64 { return float64(s.Memory("VmRSS")) }

// mostResident looks at a server's memory ten times a second until it is told to stop, which returns the most it had.
func mostResident(s *server.Server) (stop func() float64) {
	ended := make(chan struct{})
	var most float64
	var looking sync.WaitGroup
	looking.Go(func() {
		next := time.NewTicker(100 * time.Millisecond)
		defer next.Stop()
		for {
			most = max(most, resident(s))
			select {
			case <-next.C:
			case <-ended:
				return
			}
		}
	})
	return func() float64 {
		close(ended)
		looking.Wait()
		return max(most, resident(s))
	}
}

// settle waits until a server has done what its load has left behind, such as a snapshot: until it uses less than a
// twentieth of a core for as long as the form says, or for sixty times that.
func (t *turn) settle(s *server.Server) {
	const times = 60
	var before time.Duration
	for range times {
		now, err := cpuTime(s)
		if err != nil {
			t.Fatal(err)
		}
		if now-before < t.bench.Form.Quiet/20 {
			return
		}
		before = now
		pause(t.ctx, t.bench.Form.Quiet)
	}
}

// pause lets time pass, or less if ctx ends.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
