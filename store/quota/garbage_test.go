package quota

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestOnlyAProcessThatOutgrowsItsMachineCollects(t *testing.T) {
	const tiny, huge = mib, 1 << 40 // the size of this process lies between them
	for _, c := range []struct {
		name           string
		limit, machine int64
		want           bool
	}{
		{"far from both", huge, huge, false},
		{"above a low --memory-limit on a large machine", tiny, huge, false},
		{"below a limit that the operator has raised", huge, tiny, false},
		{"above both", tiny, tiny, true},
	} {
		a := &Account{memory: c.machine}
		ballast := make([]byte, leastGrowth)
		before := forcedCollections()
		usual := debug.SetMemoryLimit(c.limit)
		a.AwaitCollection(checkEvery)
		debug.SetMemoryLimit(usual)
		runtime.KeepAlive(ballast)
		if got := forcedCollections() > before; got != c.want {
			t.Errorf("%s: collected: %t, want %t", c.name, got, c.want)
		}
		if got := a.OverLimit(); got != c.want {
			t.Errorf("%s: over the limit: %t, want %t", c.name, got, c.want)
		}
	}
}

// No collection brings this process below its limit, as in a full container of 64 MiB.
func TestAProcessAboveItsLimitCollectsOnlyWhenItHasGrown(t *testing.T) {
	a := &Account{memory: mib}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(mib))
	a.AwaitCollection(checkEvery)
	first := forcedCollections()
	for range 16 {
		a.AwaitCollection(checkEvery)
	}
	if got := forcedCollections() - first; got != 0 {
		t.Errorf("%d collections without any growth", got)
	}
	grown := make([]byte, 2*leastGrowth)
	a.AwaitCollection(checkEvery)
	runtime.KeepAlive(grown)
	if got := forcedCollections() - first; got != 1 {
		t.Errorf("%d collections after the process has grown, want 1", got)
	}
}

func forcedCollections() uint32 {
	var s runtime.MemStats
	runtime.ReadMemStats(&s)
	return s.NumForcedGC
}
