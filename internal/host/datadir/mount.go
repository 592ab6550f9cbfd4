package datadir

import (
	"path/filepath"

	"golang.org/x/sys/unix"
)

// MountOf returns the mount point that a directory is on, or would be on if it existed.
func MountOf(dir string) string {
	dir, _ = filepath.Abs(dir)
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		dir = target
	}
	if parent := filepath.Dir(dir); parent != dir && !isMountPoint(dir) {
		return MountOf(parent)
	}
	return dir
}

// isMountPoint misses a bind mount within one file system on Linux before 5.8.
func isMountPoint(dir string) bool {
	const root = unix.STATX_ATTR_MOUNT_ROOT
	var x unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, dir, 0, 0, &x) == nil && x.Attributes_mask&root != 0 {
		return x.Attributes&root != 0
	}
	var own, above unix.Stat_t
	return unix.Stat(dir, &own) == nil && unix.Stat(dir+"/..", &above) == nil && own.Dev != above.Dev
}
