package raft

import (
	"testing"
	"time"

	"pando/internal/host/fsys"
)

// maxGathering is how long a batch waits for three quarters of 64 writers.
const maxGathering = 48 * waitPerWriter

// gathering is a groupCommit that has just taken a batch of 64 writers.
type gathering struct {
	groupCommit
	now   time.Time
	busy  bool
	armed []time.Duration
}

func newGathering() *gathering {
	g := &gathering{now: time.Unix(1e9, 0), busy: true}
	g.timer = timerFunc(func(d time.Duration) bool { g.armed = append(g.armed, d); return true })
	g.saturated = func(time.Time) bool { return g.busy }
	g.waits(64, 0, 0, g.now)
	return g
}

func TestWhenABatchWaits(t *testing.T) {
	for name, c := range map[string]struct {
		queued, bytes int
		after         time.Duration
		idle, waits   bool
	}{
		"too few have come":    {queued: 47, waits: true},
		"enough have come":     {queued: 48},
		"they are large":       {queued: 1, bytes: maxGathered},
		"the time is up":       {queued: 1, after: maxGathering},
		"the machine has time": {queued: 1, idle: true},
	} {
		g := newGathering()
		g.busy = !c.idle
		waits := g.waits(c.queued, c.bytes, 0, g.now.Add(c.after))
		if lacks := g.lacks(c.queued, c.bytes); waits != c.waits || lacks != c.waits || (len(g.armed) > 0) != c.waits {
			t.Errorf("%s: waits %t, lacks %t, timers %v", name, waits, lacks, g.armed)
		}
	}
}

func TestWaitingBatchHasOneTimer(t *testing.T) {
	g := newGathering()
	for i := range 3 {
		g.waits(i+1, 0, 0, g.now.Add(time.Duration(i+1)*time.Millisecond))
	}
	if len(g.armed) != 1 || g.armed[0] != maxGathering-time.Millisecond {
		t.Errorf("the timer was set to %v", g.armed)
	}
	if g.lacks(48, 0) || g.lacks(3, maxGathered) {
		t.Error("the proposal that completes the batch does not run the loop")
	}
	if g.end(); g.lacks(1, 0) {
		t.Error("a proposal waits for a timer that has run out")
	}
}

func TestWritersThatStayStopWaiting(t *testing.T) {
	for writers := 1; writers <= 64; writers++ {
		g := newGathering()
		for range 100 {
			if g.waits(writers, 0, 0, g.now) {
				g.now = g.now.Add(maxGathering)
				g.end()
				g.waits(writers, 0, 0, g.now)
			}
		}
		if len(g.armed) > min(writers, 4) {
			t.Errorf("%d writers wait %d times for those that have left", writers, len(g.armed))
		}
	}
}

// Readers keep the machine busy, and 2,000 writes a second arrive on their own schedule.
func TestSlowWritersStopWaiting(t *testing.T) {
	g, queued := newGathering(), 0
	for i := range 1000 {
		g.now = g.now.Add(500 * time.Microsecond)
		queued++
		if !g.waits(queued, 0, 2, g.now) {
			queued = 0
		}
		if i > 200 && queued > 1 {
			t.Fatalf("after %d writes, %d are waiting", i, queued)
		}
	}
}

func TestTimerEndsTheWait(t *testing.T) {
	cfg := testConfig(t, fsys.OS, t.TempDir())
	cfg.Heartbeat, cfg.Election = time.Hour, 10*time.Hour // no tick runs the loop
	r := launch(t, cfg).ready()
	l, began := r.node.loop, time.Now()
	l.runner.mu.Lock()
	l.groupCommit.saturated = func(time.Time) bool { return true }
	l.groupCommit.writers, l.groupCommit.last = 64, began
	l.runner.mu.Unlock()
	id := r.ids.Next()
	_, err := r.node.AsOf(0).ProposeTimed(t.Context(), id, command(id, "alone"), patience, new(Timing))
	if took := time.Since(began); err != nil || took < maxGathering {
		t.Errorf("after %v: %v", took, err)
	}
}
