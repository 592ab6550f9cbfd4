package record

import (
	"fmt"
	"runtime"

	"golang.org/x/sys/unix"
)

// magic numbers of statfs(2), for the file systems that data directories are usually on.
var fileSystems = map[int64]string{
	unix.EXT4_SUPER_MAGIC: "ext4", unix.XFS_SUPER_MAGIC: "xfs", unix.BTRFS_SUPER_MAGIC: "btrfs",
	unix.OVERLAYFS_SUPER_MAGIC: "overlayfs", unix.TMPFS_MAGIC: "tmpfs",
}

// ThisMachine looks at the machine and at the file system that dir is on. It is an error if that one is in memory, where
// nothing that is measured would have to wait for a disk.
func ThisMachine(dir string) (Machine, error) {
	m := Machine{CPU: cpuModel(), Cores: runtime.NumCPU()}
	var name unix.Utsname
	if err := unix.Uname(&name); err != nil {
		return m, err
	}
	m.Kernel = unix.ByteSliceToString(name.Sysname[:]) + " " + unix.ByteSliceToString(name.Release[:])
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err != nil {
		return m, err
	}
	m.Memory = info.Totalram * uint64(info.Unit)
	m.Load = float64(info.Loads[0]) / (1 << 16)
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return m, err
	}
	known := false
	if m.FileSystem, known = fileSystems[fs.Type]; !known {
		m.FileSystem = fmt.Sprintf("file system %#x", fs.Type)
	}
	if m.FileSystem == "tmpfs" {
		return m, fmt.Errorf("%s is in memory; name a directory on a disk", dir)
	}
	return m, nil
}
