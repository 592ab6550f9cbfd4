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
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		usual := debug.SetMemoryLimit(c.limit)
		a.AwaitCollection(collectEvery)
		debug.SetMemoryLimit(usual)
		runtime.ReadMemStats(&after)
		if got := after.NumForcedGC > before.NumForcedGC; got != c.want {
			t.Errorf("%s: collected: %t, want %t", c.name, got, c.want)
		}
	}
}

// No collection brings this process below its limit, as in a full container of 64 MiB.
func TestWritesOfMediumSizeShareACollection(t *testing.T) {
	const writes, perCollection = 16, 8
	a := &Account{memory: mib}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	usual := debug.SetMemoryLimit(mib)
	for range writes {
		a.AwaitCollection(collectEvery / perCollection)
	}
	debug.SetMemoryLimit(usual)
	runtime.ReadMemStats(&after)
	if got := after.NumForcedGC - before.NumForcedGC; got != writes/perCollection {
		t.Errorf("%d writes have caused %d collections, want %d", writes, got, writes/perCollection)
	}
}
