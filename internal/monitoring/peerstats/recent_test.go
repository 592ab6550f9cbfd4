package peerstats

import (
	"testing"
	"time"
)

func TestOnePauseIsNotSlowness(t *testing.T) {
	f := follower{Follower: Unreached}
	for i, step := range []struct{ took, recent float64 }{{500, 0}, {2, 2}, {500, 2}, {400, 400}, {3, 3}} {
		f.observe(time.Duration(step.took) * time.Millisecond)
		if f.Recent != step.recent {
			t.Errorf("step %d: got %v, want %v", i, f.Recent, step.recent)
		}
	}
}
