package member

import (
	"testing"
	"testing/synctest"
	"time"

	"pando/internal/monitoring/metrics"
)

func TestOnlyRepeatedStallsCount(t *testing.T) {
	var m Member
	m.observer.Metrics = metrics.New("", nil, nil)
	synctest.Test(t, func(t *testing.T) {
		for i, step := range []struct {
			after, took time.Duration
			stalls      bool
		}{
			{0, time.Minute, false},
			{6 * time.Minute, 2 * time.Second, false},
			{6 * time.Minute, 2 * time.Second, false},
			{0, time.Second, false},
			{0, 2 * time.Second, true},
			{3 * time.Minute, time.Millisecond, true},
			{time.Minute, time.Millisecond, false},
		} {
			time.Sleep(step.after)
			m.observer.Synced(step.took)
			m.observer.Synced(time.Millisecond)
			if m.DiskStalls() != step.stalls {
				t.Errorf("step %d: want %t", i, step.stalls)
			}
		}
	})
}
