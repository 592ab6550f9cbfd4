//go:build !linux || portable

package bench

import (
	"context"
	"time"

	"pando/internal/wait"
)

// timer sleeps with Go's timers. At a fixed rate, their delay counts as part of each latency.
type timer struct{ ctx context.Context }

func newTimer(ctx context.Context) (*timer, error) { return &timer{ctx}, nil }

// sleep returns false if the context ended first.
func (t *timer) sleep(d time.Duration) bool { return wait.Sleep(t.ctx, d) }

func (t *timer) close() {}
