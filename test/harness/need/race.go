package need

import (
	"runtime/debug"
	"slices"
	"testing"
)

// NoRaceDetector skips a long test of one goroutine under the race detector, which would slow it
// down ten times and could find nothing. `make test` runs it.
func NoRaceDetector(t testing.TB) {
	t.Helper()
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("it has one goroutine")
	}
}
