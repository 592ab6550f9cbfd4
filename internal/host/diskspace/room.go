// Package diskspace knows how much room a disk has, who may use it, and how to keep some.
//
// File systems promise less than their calls suggest:
//
//	ext4, tmpfs      overwrite a file in place, and keep the blocks that fallocate asks for
//	XFS              does so, too, but copies blocks that a file shares with a copy of it
//	btrfs, bcachefs  need new blocks for each overwrite
//	ZFS              does so, too. Its fallocate succeeds and keeps nothing, zeros take no room, and
//	                 st_blocks counts compressed bytes
//	ext3, ramfs      have no fallocate
//	ramfs, FUSE      may report no size, as does tmpfs with size=0
//
// A quota may not show at all, and another program can fill the disk at any time. So each figure
// here is a forecast. It lets a writer refuse in time, but the writer still has to survive a write
// that finds no room.
//
// # Files
//
//	room.go     the free room, and who gives way to whom
//	reserve.go  room that is kept until the disk is full
//	margin.go   room for a file that grows and is overwritten
package diskspace

import (
	"math"

	"golang.org/x/sys/unix"

	"pando/internal/host/fsys"
)

// Each writer leaves so many bytes free for those below it. The log takes the last byte.
const (
	LeftByPast    = 256 << 20 // besides the room for two snapshots
	LeftByAudit   = 128 << 20
	LeftByBackups = LeftByPuts + 32<<20 // the log grows by 32 MiB between snapshots
	LeftByCopies  = LeftByPuts          // of replaced data, besides the room for a snapshot
	LeftByPuts    = 32 << 20            // of the v3 API; deletions go on
)

// Free is the least room on the disks of some directories, in bytes. A directory that cannot be
// looked at, or is "", sets no limit.
func Free(dirs ...string) int64 {
	least := int64(math.MaxInt64 / 2) // callers add to it
	for _, dir := range dirs {
		if free, err := fsys.Free(dir); err == nil {
			least = min(least, free)
		}
	}
	return least
}

// SameDisk reports whether two directories draw on the same room. Subvolumes of btrfs and datasets
// of ZFS do, and so may an overlay and the disk below it, although their device numbers differ. They
// are recognized by having nearly the same number of bytes free.
func SameDisk(a, b string) bool {
	var fileA, fileB unix.Stat_t
	if unix.Stat(a, &fileA) != nil || unix.Stat(b, &fileB) != nil {
		return false
	}
	const writtenMeanwhile = 1 << 20
	difference := Free(a) - Free(b)
	return fileA.Dev == fileB.Dev || max(difference, -difference) < writtenMeanwhile
}
