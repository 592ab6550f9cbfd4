package bench

import (
	"context"
	"sync/atomic"
	"time"
)

// latest is how long after the start a request is due at most, in nanoseconds: beyond a time.Duration it would be due long ago.
const latest = 100 * 365 * 24 * float64(time.Hour)

// pace numbers the requests of a run and says when each is due.
type pace struct {
	rate   float64       // per second; 0: each is due at once
	count  int64         // 0: no limit
	length time.Duration // 0: no limit
	start  time.Time
	end    time.Time // zero: no limit
	next   atomic.Int64
}

// begin starts the clock. No request has been taken.
func (p *pace) begin() {
	p.start = time.Now()
	if p.length > 0 {
		p.end = p.start.Add(p.length)
	}
}

// take waits until the next request is due and returns its number and when that was; ok is false if
// there is none any more. A request that was due before the end is made, however late: left out, it
// would hide that the server kept it waiting. The first one is due at the start. ctx ends the wait, t
// is the caller's own.
func (p *pace) take(ctx context.Context, t *timer) (n int64, due time.Time, ok bool) {
	n = p.next.Add(1) - 1
	if p.count > 0 && n >= p.count {
		return 0, due, false
	}
	now := time.Now()
	due = now
	if p.rate > 0 {
		due = p.start.Add(time.Duration(min(float64(n)/p.rate*float64(time.Second), latest)))
	}
	if n > 0 && !p.end.IsZero() && !due.Before(p.end) || ctx.Err() != nil {
		return 0, due, false
	}
	if wait := due.Sub(now); wait > 0 && !t.sleep(wait) {
		return 0, due, false
	}
	return n, due, true
}

// owed is how many requests have been due by now but were not taken, if there is a rate.
func (p *pace) owed(now time.Time) int64 {
	if p.rate == 0 {
		return 0
	}
	if !p.end.IsZero() && now.After(p.end) {
		now = p.end
	}
	due := int64(now.Sub(p.start).Seconds() * p.rate)
	if p.count > 0 {
		due = min(due, p.count)
	}
	return max(0, due-p.next.Load())
}
