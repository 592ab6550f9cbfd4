//go:build linux && !portable

package fsys

import "golang.org/x/sys/unix"

// noCopyOnWrite is FS_NOCOW_FL of linux/fs.h, which chattr and lsattr show as C.
const noCopyOnWrite = 0x00800000

// File systems that have no constant in package unix and always copy on write.
const (
	magicZFS      = 0x2fc12fc1
	magicBcachefs = 0xca451a4e
)

// InPlace is File.InPlace. btrfs can do without copies for a file that was marked while it was empty.
// The mark also turns btrfs's checksums off for that file. The log has checksums of its own.
func (f osFile) InPlace() bool {
	inPlace := true
	err := f.control("ioctl", func(fd int) error {
		var fs unix.Statfs_t
		if err := unix.Fstatfs(fd, &fs); err != nil {
			return err
		}
		if magic := uint32(fs.Type); magic != unix.BTRFS_SUPER_MAGIC {
			inPlace = magic != magicZFS && magic != magicBcachefs
			return nil
		}
		flags, err := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
		var st unix.Stat_t
		if err == nil && flags&noCopyOnWrite == 0 && unix.Fstat(fd, &st) == nil && st.Size == 0 {
			if err = unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags|noCopyOnWrite)); err == nil {
				flags, err = unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
			}
		}
		inPlace = flags&noCopyOnWrite != 0
		return err
	})
	return inPlace && err == nil
}
