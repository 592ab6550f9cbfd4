package need

import (
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

// Long keeps one slow test out of `make test` and `make test-short`, as the build tag long does with a file.
func Long(t testing.TB) {
	t.Helper()
	if !builtWith("-tags", "long") {
		t.Skip(Mark + "takes long (go test -tags long)")
	}
}

// Full keeps a long test out of CI, although CI runs its folder. The test runs with the build tag
// full, which `make prove` and `make test-NAME` set.
func Full(t testing.TB) {
	t.Helper()
	if !IsFull() {
		t.Skip(Mark + "runs before a release (make prove, or go test -tags long,full)")
	}
}

// IsFull reports whether the test was built with the tag full.
func IsFull() bool { return builtWith("-tags", "full") }

// NoRaceDetector skips a long test of one goroutine under the race detector, which would slow it
// down ten times and could find nothing. CI then runs the test only if it is short, or
// if .ci/suites lists its folder. Otherwise the test is left to `make prove`.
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
