//go:build linux && !portable

package scrub

import (
	"os"

	"golang.org/x/sys/unix"
)

// removals learns from inotify that a name in a directory was removed. Writes cause no event. It
// learns nothing if the user's limits are reached, or of removals by other clients of NFS.
type removals struct {
	events *os.File // nil if the system refuses; its methods then fail
}

func newRemovals() removals {
	fd, _ := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	return removals{os.NewFile(uintptr(fd), "inotify")}
}

// watch adds the directory that has the name now. The system forgets one that is gone.
func (r removals) watch(dir string) {
	if raw, err := r.events.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _, _ = unix.InotifyAddWatch(int(fd), dir, unix.IN_DELETE) })
	}
}

// next waits for removals. It returns false after close.
func (r removals) next() bool {
	var events [4096]byte
	_, err := r.events.Read(events[:])
	return err == nil
}

func (r removals) close() { r.events.Close() }
