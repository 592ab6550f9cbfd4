//go:build linux && !portable

package fsys

import (
	"cmp"
	"io"

	"golang.org/x/sys/unix"
)

func (f osFile) Datasync() error {
	return f.control("fdatasync", func(fd int) error { return unix.Fdatasync(fd) })
}

func (f osFile) Forget() error {
	return f.control("fadvise", func(fd int) error { return unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED) })
}

func (f osFile) lockDescription() error {
	whole := unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart}
	return f.control("lock", func(fd int) error { return unix.FcntlFlock(uintptr(fd), unix.F_OFD_SETLK, &whole) })
}

// blockSize is the unit of Bavail. On Linux, Bsize is the best size of a write, and may be larger.
func blockSize(fs *unix.Statfs_t) uint64 { return uint64(cmp.Or(fs.Frsize, fs.Bsize)) }
