//go:build linux && !portable

package syscalls

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Portable reports whether this build does without the calls that only Linux has.
const Portable = false

// Flags for os.OpenFile.
const (
	OpenDirect = unix.O_DIRECT // reads bypass the page cache
	OpenPath   = unix.O_PATH   // the file is only held, which needs no right to read it
)

// PathOf returns the current path of an open file, or "" if the path is unknown.
func PathOf(file *os.File) string {
	path, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", file.Fd()))
	return path
}

// Allocate asks for the blocks of a part of a file.
func Allocate(fd uintptr, offset, length int64) error {
	for {
		if err := unix.Fallocate(int(fd), 0, offset, length); err != unix.EINTR {
			return os.NewSyscallError("fallocate", err)
		}
	}
}

// NeverSharesBlocks reports whether a path is on a file system that gives each file its own blocks.
func NeverSharesBlocks(path string) bool {
	var fs unix.Statfs_t
	return unix.Statfs(path, &fs) == nil && (fs.Type == unix.EXT4_SUPER_MAGIC || fs.Type == unix.TMPFS_MAGIC)
}

// SignalOrphan makes the kernel signal a command when the thread that starts the command ends.
func SignalOrphan(cmd *exec.Cmd, signal syscall.Signal) {
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, new(syscall.SysProcAttr))
	cmd.SysProcAttr.Pdeathsig = signal
}

// SetTimerSlack sets how late the kernel may wake the threads of this process.
func SetTimerSlack(slack time.Duration) {
	_, _, _ = syscall.AllThreadsSyscall(syscall.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(slack), 0)
}
