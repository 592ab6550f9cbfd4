package v3

import (
	"testing"
	"time"
)

// TestHistory: what is forgotten at which look, while ten revisions are written between two looks.
func TestHistory(t *testing.T) {
	for _, c := range []struct {
		name     string
		time     time.Duration
		keep     int64
		every    time.Duration
		shortage bool
		want     []int64
	}{
		{name: "everything stays"},
		{name: "an hour", time: time.Hour, every: 6 * time.Minute, want: []int64{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 10, 20, 30}},
		{name: "a quarter of an hour", time: 15 * time.Minute, every: 90 * time.Second, want: []int64{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 10, 20, 30}},
		{name: "a bit more than an hour", time: time.Hour + 1, every: 6 * time.Minute, want: []int64{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 10, 20}},
		{name: "a moment", time: 250 * time.Millisecond, every: 100 * time.Millisecond, want: []int64{0, 0, 0, 10, 20}},
		{name: "an hour, but there is no space", time: time.Hour, every: 6 * time.Minute, shortage: true, want: []int64{0, 10, 20, 30}},
		{name: "20 revisions", keep: 20, every: 10 * time.Second, want: []int64{0, 0, 0, 20, 0, 40, 0, 60}},
		{name: "20 revisions, but there is no space", keep: 20, every: 10 * time.Second, shortage: true, want: []int64{0, 0, 10, 20, 30}},
	} {
		h, every := newHistory(c.time, c.keep)
		if every != c.every {
			t.Errorf("%s: looks every %v", c.name, every)
		}
		first := int64(-1) // so says etcd before the first compaction
		for i, want := range c.want {
			got := h.look(first, int64(10*(i+1)), c.shortage)
			if got != want {
				t.Errorf("%s, look %d: up to %d, want %d", c.name, i, got, want)
			}
			if got > 0 {
				first = got
			}
		}
	}
	h, _ := newHistory(time.Hour, 0)
	for range 30 {
		if got := h.look(7, 7, false); got != 0 {
			t.Fatalf("nothing was written, and %d is to be forgotten", got)
		}
	}
}
