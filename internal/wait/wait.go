// Package wait has the waits that end early with a context, and the signal that wakes a waiter.
package wait

import (
	"context"
	"iter"
	"time"
)

// Sleep waits for a time. It returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	return ctx.Err() == nil && For(ctx, time.After(d))
}

// SleepUnless is Sleep that also ends when it receives from signal, or signal is closed.
func SleepUnless(ctx context.Context, d time.Duration, signal <-chan struct{}) bool {
	select {
	case <-time.After(d):
	case <-signal:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Beat waits for the next multiple of a period, so that the chores of an idle process share one
// wake-up. It returns false if ctx ends first.
func Beat(ctx context.Context, period time.Duration) bool {
	return Sleep(ctx, UntilBeat(period))
}

// UntilBeat is how long Beat would wait.
func UntilBeat(period time.Duration) time.Duration {
	return period - time.Duration(time.Now().UnixNano()).Abs()%period
}

// For waits until it receives from c, or c is closed. It returns false if ctx ends first.
func For[T any](ctx context.Context, c <-chan T) bool {
	select {
	case <-c:
		return true
	case <-ctx.Done():
		return false
	}
}

// AtMost runs a call that cannot be interrupted, such as a write to a hung disk, and reports whether
// the call has returned within limit. Otherwise the call continues in a goroutine of its own.
func AtMost(limit time.Duration, call func()) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		call()
	}()
	select {
	case <-done:
		return true
	case <-time.After(limit):
		return false
	}
}

// Send waits until c takes v. It returns false if ctx ends first.
func Send[T any](ctx context.Context, c chan<- T, v T) bool {
	select {
	case c <- v:
		return true
	case <-ctx.Done():
		return false
	}
}

// Signal wakes the goroutine that waits for the buffered channel c. Signal never blocks: if the
// buffer is full, that goroutine will wake anyway.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Ticks yields once in each period, until ctx ends. A slow loop misses ticks.
func Ticks(ctx context.Context, period time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		ticker := time.NewTicker(period)
		defer ticker.Stop()
		for For(ctx, ticker.C) && yield(time.Now()) {
		}
	}
}

// Closed reports whether c, on which nothing is ever sent, has been closed. It does not wait.
func Closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Stretch adapts the limit of a call between members to their distance, which the operator states
// by the election timeout. limit suits the default of one second. It grows at most fivefold, because
// a call to a dead machine takes all of it.
func Stretch(limit, election time.Duration) time.Duration {
	return time.Duration(float64(limit) * min(max(election.Seconds(), 1), 5))
}
