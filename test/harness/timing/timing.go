// Package timing keeps claims about speed out of the verdicts of tests, because a busy machine can
// break any of them.
//
// A test asserts what happens and in which order. It may also state how soon, with [AtMost] or
// [Limit]. Those bounds count only in the benchmark `make bench-timing`, which sets
// PANDO_TEST_TIMING and runs one test at a time on a machine that must be quiet.
package timing

import (
	"os"
	"testing"
	"time"
)

// patience is what a test adds to a limit. It tells late from never.
const patience = 30 * time.Second

// Measuring reports whether the test runs as that benchmark.
func Measuring() bool { return os.Getenv("PANDO_TEST_TIMING") != "" }

// Limit returns how long to wait for something that takes at most d on a quiet machine.
func Limit(d time.Duration) time.Duration {
	if Measuring() {
		return d
	}
	return d + patience
}

// AtMost logs how long something took, and fails the benchmark if that exceeds the bound.
func AtMost(t testing.TB, what string, took, bound time.Duration) {
	t.Helper()
	report := t.Logf
	if Measuring() && took > bound {
		report = t.Errorf
	}
	report("%s took %v; the bound is %v", what, took.Round(time.Millisecond), bound)
}

// Hold lets time pass where that time is an input of the test: a partition that lasts, a slow peer,
// a random moment for a kill. It must not stand in for a condition that can be awaited.
func Hold(d time.Duration) { time.Sleep(d) }
