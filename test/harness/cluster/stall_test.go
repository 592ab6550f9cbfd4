//go:build long

package cluster

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"pando/test/harness/timing"
)

// verdict notes whether a test was failed.
type verdict struct {
	testing.TB
	failed bool
}

func (v *verdict) Errorf(string, ...any) { v.failed = true }

func TestUndisturbed(t *testing.T) {
	v := &verdict{TB: t}
	c := Start(v, Options{Size: 1, Binary: At(t, "")})
	freeze := func(m *Member) {
		m.process.Signal(syscall.SIGSTOP)
		timing.Hold(2 * stall)
		m.process.Signal(syscall.SIGCONT)
	}
	moved, runs := errors.New("the leader moved"), 0

	c.Undisturbed(func(m *Member) error {
		if runs++; runs > 1 {
			return nil
		}
		freeze(m)
		return moved
	})
	if v.failed || runs != 2 {
		t.Errorf("after one stall: failed is %v after %d runs", v.failed, runs)
	}

	if c.Undisturbed(func(m *Member) error { freeze(m); return moved }); !v.failed {
		t.Error("stalls excuse an error in every run")
	}

	// A busy machine may really stall the member, so one run without a stall is enough.
	c.Await("an error to count at once despite a pause", Patience, func() error {
		v.failed, runs = false, 0
		c.Undisturbed(func(m *Member) error {
			runs++
			m.Pause()
			timing.Hold(time.Second)
			m.Resume()
			return moved
		})
		if !v.failed || runs > 1 {
			return errors.New("it was excused")
		}
		return nil
	})
}
