//go:build !linux || portable

package syscalls

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// Portable reports whether this build does without the calls that only Linux has.
const Portable = true

// Flags for os.OpenFile.
const (
	OpenDirect = 0 // reads use the page cache
	OpenPath   = os.O_RDONLY | syscall.O_NONBLOCK
)

// PathOf returns "", because the current path of an open file is unknown.
func PathOf(*os.File) string { return "" }

// Allocate fails, so the caller has to write the blocks.
func Allocate(fd uintptr, offset, length int64) error { return errors.ErrUnsupported }

// NeverSharesBlocks returns false, because APFS and ZFS can share blocks between files.
func NeverSharesBlocks(path string) bool { return false }

// SignalOrphan does nothing, so the command outlives a parent that is killed.
func SignalOrphan(*exec.Cmd, syscall.Signal) {}

// SetTimerSlack does nothing.
func SetTimerSlack(time.Duration) {}
