//go:build !faults

// Package host is the machine: its disk, clock, processors, memory and network. With the build tag
// faults it has faults.go instead of this file, where a test can make the disk slow, full or
// broken, and set the clock.
package host

import (
	"time"

	"pando/internal/host/fsys"
)

// FS is the file system that the data directory is on.
func FS() fsys.FS { return fsys.OS }

// Now is the wall clock. Intervals are measured by the monotonic clock.
func Now() time.Time { return time.Now() }

// Clocks splits a recent result of Now into the time since 1970 and, by the monotonic clock, the
// time since a result of time.Now.
func Clocks(now, started time.Time) (wall, monotonic time.Duration) {
	return time.Duration(now.UnixNano()), now.Sub(started)
}

// ExtraDrain is how much longer a stop waits for the requests under way.
func ExtraDrain() time.Duration { return 0 }
