package process

import (
	"testing"
	"time"
)

// The collector settles at one collection in `often` under a load, within its bounds, and comes back to Go's own percentage.
func TestPercentFollowsTheLoad(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		live, perSecond uint64 // MiB
		least, most     int64  // garbage between two collections that is wanted, MiB
	}{
		{1, 0, 2, 4}, {1, 1, 2, 4}, {1, 20, 15, 21}, {1, 300, 40, 45}, {10, 20, 10, 21}, {10, 300, 40, 45}, {200, 300, 200, 201},
	} {
		col := &collector{most: mostGarbage, percent: 100}
		h := heap{live: c.live * mib}
		now := time.Now()
		col.at = now
		goal := uint64(0)
		for range 20 {
			goal = max(h.live+h.live*uint64(col.percent)/100, uint64(minHeap*col.percent/100)) - h.live
			took := 2 * time.Minute // when Go collects without being asked
			if c.perSecond > 0 {
				took = min(took, time.Duration(float64(goal)/float64(c.perSecond*mib)*float64(time.Second)))
			}
			h.total += c.perSecond * mib * uint64(took) / uint64(time.Second)
			now = now.Add(took)
			col.percent = col.percentFor(h, now.Sub(col.at))
			col.at, col.total = now, h.total
		}
		if got := int64(goal / mib); got < c.least || got > c.most {
			t.Errorf("%d MiB in use, %d MiB/s: %d MiB of garbage, want %d to %d", c.live, c.perSecond, got, c.least, c.most)
		}
	}
}

func TestBurstAddsLittleGarbage(t *testing.T) {
	const live = 20 << 20
	c := &collector{most: mostGarbage, percent: 100}
	if got := c.percentFor(heap{live: live, total: live}, time.Millisecond); got <= 100 || got > 130 {
		t.Errorf("%d %% after one early collection", got)
	}
}
