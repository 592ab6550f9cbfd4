package timing

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// verdict notes whether a test was failed.
type verdict struct {
	testing.TB
	failed bool
}

func (v *verdict) Fatalf(string, ...any) { v.failed = true }
func (v *verdict) Logf(string, ...any)   {}

func TestOutrun(t *testing.T) {
	t.Setenv("PANDO_TEST_TIMING", "")
	expired := errors.New("expired")
	for name, c := range map[string]struct {
		part   func(*Timer) error
		tried  []int64
		failed bool
	}{
		"an early error counts": {func(*Timer) error { return expired }, []int64{4}, true},
		"a slow machine gets a longer timer": {func(m *Timer) error {
			if time.Sleep(10 * time.Second); m.Length <= 10*time.Second {
				return expired
			}
			return nil
		}, []int64{4, 8, 16}, false},
		"Late asks for a longer timer": {func(m *Timer) error {
			time.Sleep(5 * time.Second)
			return m.Late()
		}, []int64{4, 8}, false},
		"an error soon after a restart counts": {func(m *Timer) error {
			time.Sleep(10 * time.Second)
			return errors.Join(m.Restart(func() error { return nil }), expired)
		}, []int64{4}, true},
		"a late error counts in the end": {func(m *Timer) error {
			time.Sleep(m.Length)
			return m.Restart(func() error { return expired })
		}, []int64{4, 8, 16, 32}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			v := &verdict{TB: t}
			var tried []int64
			Outrun(v, 4*time.Second, func(m *Timer) error {
				tried = append(tried, m.Seconds())
				return c.part(m)
			})
			if v.failed != c.failed || !slices.Equal(tried, c.tried) {
				t.Errorf("%s: failed is %v after timers of %v s", name, v.failed, tried)
			}
		})
	}
}
