package raft

import (
	"sync/atomic"
	"time"
)

const (
	// waitPerWriter is how long a batch waits for each proposal that it expects, counted from the last
	// batch. Writes that come more slowly are not what keeps the machine busy, and would only lose.
	waitPerWriter = 200 * time.Microsecond
	// A batch gains little by growing beyond maxWriters proposals or maxGathered bytes.
	maxWriters  = 64
	maxGathered = 64 << 10
)

// groupCommit makes a leader's batches larger while its machine is short of CPU time. The syncs,
// messages and wake-ups of a batch cost as much as many writes, so fewer batches then answer
// everybody sooner. With CPU time to spare, waiting would only add latency, and no batch waits.
//
// A batch waits for three quarters of the writers. If they do not come in time, the next batch expects
// fewer. A lone writer waits once at most, after the others have left.
type groupCommit struct {
	timer     timer                    // calls end, and runs the loop
	saturated func(now time.Time) bool // whether the machine is short of CPU time

	writers int          // the most proposals that were lately under way at once
	last    time.Time    // when the last batch was taken
	wanted  atomic.Int64 // how many proposals the next one waits for; unless it is 0, the timer is set
}

// waits reports whether the next batch waits for more than the queued proposals. unapplied is the
// number of entries that are still under way.
func (g *groupCommit) waits(queued, bytes, unapplied int, now time.Time) bool {
	g.writers = min(max(g.writers, queued+unapplied), maxWriters)
	wanted := g.writers * 3 / 4
	left := time.Duration(wanted)*waitPerWriter - now.Sub(g.last)
	switch {
	case queued >= wanted || bytes >= maxGathered:
	case left <= 0 || !g.saturated(now):
		g.writers = min(g.writers*7/8, 2*queued)
	default:
		if g.wanted.Swap(int64(wanted)) == 0 {
			g.timer.Reset(left)
		}
		return true
	}
	g.last = now
	g.end()
	return false
}

// end lets each proposal run the loop again. The timer calls it too: this member may not lead any more.
func (g *groupCommit) end() { g.wanted.Store(0) }

// lacks reports whether a batch waits for more than so many proposals. Any goroutine may call it.
func (g *groupCommit) lacks(queued, bytes int) bool {
	return int64(queued) < g.wanted.Load() && bytes < maxGathered
}
