package need

import (
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

// Long keeps one slow test out of `make test`, as the build tag long does with a file. The test
// runs with that tag, and under the race detector. The call has to be the first line of a
// top-level test, where the Makefile looks for it.
func Long(t testing.TB) {
	t.Helper()
	if !builtWith("-tags", "long") && !builtWith("-race", "true") {
		t.Skip(Mark + "takes long (make test-long, or go test -tags long)")
	}
}

// NoRaceDetector skips a long test of one goroutine under the race detector, which would slow it
// down ten times and could find nothing. CI also runs it without the detector.
func NoRaceDetector(t testing.TB) {
	t.Helper()
	if builtWith("-race", "true") {
		t.Skip("it has one goroutine")
	}
}

// builtWith reports whether a flag of go test had a value in its list.
func builtWith(flag, value string) bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool {
		return s.Key == flag && slices.Contains(strings.Split(s.Value, ","), value)
	})
}
