package timing

import (
	"errors"
	"testing"
	"time"
)

// Timer stands for a timer of the product that a test has to outrun, such as a TTL or an idle
// timeout. It knows the earliest moment at which that timer can fire.
type Timer struct {
	Length  time.Duration
	started time.Time
}

// Seconds returns the length as a TTL.
func (m *Timer) Seconds() int64 { return int64(m.Length / time.Second) }

// Begin says that the timer does not start before now.
func (m *Timer) Begin() { m.started = time.Now() }

// Restart runs a request that starts the timer anew if it succeeds, such as a renewal.
func (m *Timer) Restart(request func() error) error {
	asked := time.Now()
	err := request()
	if err == nil {
		m.started = asked
	}
	return err
}

// Late returns an error if the timer may have fired. It ends a part that cannot see that otherwise.
func (m *Timer) Late() error {
	if time.Since(m.started) >= m.Length {
		return errors.New("the timer may have fired")
	}
	return nil
}

// Outrun runs the part of a test that has to finish, or call Restart, before a timer fires.
//
// An error fails the test if the timer cannot have fired yet. A later error may only show that the
// machine was busy, so the part runs again with a timer twice as long, until that exceeds the
// patience. Under `make bench-timing` every error counts.
func Outrun(t testing.TB, length time.Duration, part func(*Timer) error) {
	t.Helper()
	for ; ; length *= 2 {
		timer := &Timer{Length: length, started: time.Now()}
		err := part(timer)
		if err == nil {
			return
		}
		elapsed := time.Since(timer.started).Round(time.Millisecond)
		if elapsed < length || length > patience || Measuring() {
			t.Fatalf("after %v of a timer of %v: %v", elapsed, length, err)
			return
		}
		t.Logf("too slow for a timer of %v, after %v: %v", length, elapsed, err)
	}
}
