package grpcserver

import (
	"testing"
	"testing/synctest"
	"time"

	"pando/internal/security/budget"
)

func TestLargeAnswersTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, turns := &Options{Budget: budget.New(budget.Options{})}, make(chan struct{}, 1)
		call := func(size int) *Call {
			c := &Call{Context: t.Context(), options: o, turns: turns}
			c.answers, c.own.Account, c.tail.size = &c.own, o.Budget.Account(t.Context()), size
			c.request.Account = c.own.Account
			return c
		}
		waits := func(c *Call, want time.Duration) {
			t.Helper()
			began := time.Now()
			if c.Pace(); time.Since(began) != want {
				t.Errorf("waited %v, want %v", time.Since(began), want)
			}
		}
		waits(call(pacedFrom), 0) // nothing else is held

		unread := call(0).answers
		if err := unread.Take(crowded + 3*minDrained); err != nil {
			t.Fatal(err)
		}
		waits(call(pacedFrom-1), 0)
		first := call(pacedFrom)
		waits(first, stall) // the client has stalled
		waits(first, 0)
		waits(call(pacedFrom), maxPace) // first has the turn
		first.end()

		go func() {
			for range 4 {
				time.Sleep(drainStep - 1)
				unread.Give(minDrained)
			}
		}()
		waits(call(pacedFrom), 4*drainStep)
	})
}
