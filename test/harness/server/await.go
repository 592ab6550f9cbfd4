package server

import (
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
