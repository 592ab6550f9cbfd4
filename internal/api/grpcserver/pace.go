package grpcserver

import (
	"context"
	"time"

	"pando/internal/wait"
)

// Answers are built faster than they are sent. Many large ones at once would all be in memory
// whole, and none would arrive any sooner. So they take turns while clients hold much.
const (
	// pacedFrom is the size from which an answer takes turns, and crowded what clients hold by then.
	pacedFrom = 4 << 20
	crowded   = 96 << 20
	// A call waits until no drainStep has seen minDrained bytes leave for as long as stall. A client
	// that only pauses to decode an answer is back sooner.
	drainStep  = 20 * time.Millisecond
	stall      = 10 * drainStep
	minDrained = 512 << 10
	// maxPace bounds the wait of one call.
	maxPace = 2 * time.Second
)

// Pace may wait for other large answers to be built and sent. A handler calls it between the parts
// that it appends, with no lock held. It waits at most once, and not for a client that has stalled.
func (c *Call) Pace() {
	if c.paced || c.tail.size < pacedFrom || c.held() < crowded {
		return
	}
	c.paced = true
	ctx, cancel := context.WithTimeout(c.Context, maxPace)
	defer cancel()
	if !wait.Send(ctx, c.turns, struct{}{}) {
		return
	}
	c.hasTurn = true
	for before, drained := c.held(), time.Now(); before >= crowded && time.Since(drained) < stall; {
		if !wait.Sleep(ctx, drainStep) {
			return
		}
		now := c.held()
		if before-now >= minDrained {
			drained = time.Now()
		}
		before = now
	}
}

func (c *Call) held() int64 { return c.options.Budget.Usage().Used.Memory }

func (c *Call) endTurn() {
	if c.hasTurn {
		<-c.turns
	}
}
