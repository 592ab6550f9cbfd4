package fsys

import (
	"errors"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// unlimited is more than any disk has, and little enough to add to.
const unlimited = 1 << 61

// Free is how many bytes this user can still write to the disk that dir is on. A file system that
// reports no size, such as ramfs, has more than any caller needs.
func Free(dir string) (int64, error) {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return 0, err
	}
	return freeOf(&fs), nil
}

// Size is how many bytes the disk has that dir is on, or will be created on. A disk whose size is unknown
// has more than any caller needs.
func Size(dir string) int64 {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil && dir != filepath.Dir(dir) {
		return Size(filepath.Dir(dir))
	}
	unit := blockSize(&fs)
	if fs.Blocks == 0 || unit == 0 || fs.Blocks > unlimited/unit {
		return unlimited
	}
	return int64(fs.Blocks * unit)
}

func freeOf(fs *unix.Statfs_t) int64 {
	unit := blockSize(fs)
	available := uint64(max(fs.Bavail, 0)) // negative on FreeBSD if root has used its reserve
	if (fs.Blocks == 0 && available == 0) || unit == 0 || available > unlimited/unit {
		return unlimited
	}
	return int64(available * unit)
}

// NoRoom reports whether a call failed for want of room and nothing else: the disk is full, a quota is used up, or files
// may not become longer. Whoever frees some may call again. A sync can fail like that too, on file systems that look for
// room only when they write.
func NoRoom(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EFBIG)
}
