package enroll

import (
	"testing"
	"time"
)

func TestCountersOnlyGrow(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	backup := nextGeneration("SERIES", now)
	forgotten := nextGeneration(backup, now.Add(time.Hour))
	for why, next := range map[string]string{
		"in the same second":    nextGeneration(forgotten, now.Add(time.Hour)),
		"by a clock set back":   nextGeneration(forgotten, time.Unix(0, 0)),
		"after a later restore": nextGeneration(backup, now.Add(2*time.Hour)),
	} {
		if g := parseGeneration(next); g.series != "SERIES" || g.counter <= parseGeneration(forgotten).counter {
			t.Errorf("a renewal %s has %s, after %s", why, next, forgotten)
		}
	}
}
