// Package leaderless tells both APIs when their member has had no leader for longer than an election
// takes. It is then cut off, or the cluster has no quorum.
package leaderless

import (
	"context"
	"sync/atomic"
	"time"

	"pando/internal/wait"
)

// Watch follows the leaders of a member.
type Watch struct {
	// OnLoss, if not nil, is called each time that the context of Led has ended. It is set before Run.
	OnLoss func()

	leader   func() (id uint64, changed <-chan struct{})
	patience time.Duration
	led      atomic.Pointer[context.Context]
	end      context.CancelFunc // of led; belongs to Run
}

// New returns a Watch. leader returns 0 while there is none, and a channel that is closed at a change.
func New(leader func() (uint64, <-chan struct{}), patience time.Duration) *Watch {
	w := &Watch{leader: leader, patience: patience}
	w.renew()
	return w
}

// Led returns a context that ends when there has been no leader for too long. Once there is a
// leader again, it returns a new one.
func (w *Watch) Led() context.Context { return *w.led.Load() }

func (w *Watch) renew() {
	led, end := context.WithCancel(context.Background())
	w.end = end
	w.led.Store(&led)
}

// Run keeps Led up to date until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	for ctx.Err() == nil {
		var late <-chan time.Time
		leader, changed := w.leader()
		if leader == 0 {
			late = time.After(w.patience)
		} else if w.Led().Err() != nil {
			w.renew()
		}
		select {
		case <-late:
			w.end()
			if w.OnLoss != nil {
				w.OnLoss()
			}
			wait.For(ctx, changed)
		case <-changed:
		case <-ctx.Done():
		}
	}
}
