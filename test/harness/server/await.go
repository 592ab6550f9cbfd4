package server

import (
	"context"
	"sync"
	"testing"
	"time"
)

// Await tries less often as a wait gets longer, because each try takes processor time from the
// servers.
const minInterval, maxInterval = 10 * time.Millisecond, 50 * time.Millisecond

// Await tries until what is tried returns no error, and fails the test if that takes longer than patience. It returns how
// long it took. The test's goroutine calls it.
func Await(t testing.TB, what string, patience time.Duration, try func() error) time.Duration {
	t.Helper()
	began := time.Now()
	next := time.NewTicker(minInterval)
	defer next.Stop()
	for {
		err := try()
		if err == nil {
			return time.Since(began)
		}
		if time.Since(began) > patience {
			t.Fatalf("%s: not within %v: %v", what, patience, err)
		}
		<-next.C
		next.Reset(min(minInterval+time.Since(began)/20, maxInterval))
	}
}

// Repeat calls f with 0, 1, 2 and so on in a goroutine, and pauses after each call. That ends with
// the test, or with stop, which waits for the call under way.
func Repeat(t testing.TB, pause time.Duration, f func(n int)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			f(n)
			select {
			case <-time.After(pause):
			case <-ctx.Done():
			}
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}
