package cluster

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	// stall is the shortest standstill of a member, or of the network in the test's own process,
	// that may have contributed to an election.
	stall = Election / 2
	// stalledRuns is how many runs of a part a stall can excuse.
	stalledRuns = 4
)

// Undisturbed runs the part of a test whose verdict assumes that the machine lets every member run,
// such as "the leader stays". The part gets the current leader and returns that verdict.
//
// An error fails the test unless a member was seen to stall, because raft may then elect. In that
// case the part runs again, so it must undo its faults. The fifth run counts in any case.
// Member.Pause does not count as a stall.
func (c *Cluster) Undisturbed(part func(leader *Member) error) {
	c.t.Helper()
	for run := 0; ; run++ {
		var err error
		longest := c.longestStall(func() { err = part(c.AwaitLeader()) })
		if err == nil {
			return
		}
		if longest < stall || run == stalledRuns {
			c.t.Errorf("%v; the longest stall was %v", err, longest)
			return
		}
		c.t.Logf("no verdict after a stall of %v: %v", longest, err)
	}
}

// longestStall runs f and returns the longest time for which a member did not respond meanwhile.
func (c *Cluster) longestStall(f func()) (longest time.Duration) {
	ctx, stop := context.WithCancel(context.Background())
	members := c.Members()
	gaps := make([]time.Duration, len(members))
	var polls sync.WaitGroup
	began := time.Now()
	for i, m := range members {
		polls.Go(func() { gaps[i] = m.longestGap(ctx, began) })
	}
	defer func() { // f may end the goroutine
		stop()
		polls.Wait()
		longest = slices.Max(gaps).Round(time.Millisecond)
	}()
	f()
	return
}

// longestGap polls the member until ctx ends, and returns the longest time without a response. The
// first gap begins at last. The request needs neither raft nor the disk, so a fault in those does
// not count as a stall. A refused connection is a response.
func (m *Member) longestGap(ctx context.Context, last time.Time) (longest time.Duration) {
	next := time.NewTicker(stall / 10)
	defer next.Stop()
	for {
		excused := m.paused.Load()
		_, err := m.Request(stall/2, http.MethodGet, "/version", "")
		longest = max(longest, time.Since(last))
		if excused || m.paused.Load() || !errors.Is(err, context.DeadlineExceeded) {
			last = time.Now()
		}
		if ctx.Err() != nil {
			return longest
		}
		<-next.C
	}
}
