//go:build !linux || portable

package fsys

import "golang.org/x/sys/unix"

// Datasync must use File.Sync, which asks macOS for F_FULLFSYNC. A plain fsync would leave the data
// in the drive's cache.
func (f osFile) Datasync() error { return f.Sync() }

// Forget cannot drop cached pages, so later reads may not reach the disk.
func (osFile) Forget() error { return nil }

// InPlace is false, because APFS and ZFS copy on write.
func (osFile) InPlace() bool { return false }

// lockDescription adds nothing to flock, which is also the lock that etcd takes on these systems.
func (osFile) lockDescription() error { return nil }

func blockSize(fs *unix.Statfs_t) uint64 { return uint64(fs.Bsize) }
