package hosts

import (
	"fmt"
	"path/filepath"
)

// VolumeSize is the room on a new Volume, in bytes.
const VolumeSize = 1 << 30

// Volume is a further disk of a host, in memory. It keeps its files while it is not mounted, and
// ends with the host.
type Volume struct {
	Dir string // the mount point, relative to the working directory

	host   *Host
	device string // where the file system is always mounted
}

// Path returns the test's name for a file in the working directory. Unlike Disk, it leads into
// the volumes that are mounted there.
func (h *Host) Path(name string) string {
	return filepath.Join(fmt.Sprintf("/proc/%d/cwd", h.first.PID()), name)
}

// NewVolume mounts an empty volume.
func (h *Host) NewVolume(dir string) *Volume {
	v := &Volume{Dir: dir, host: h, device: h.network.t.TempDir()}
	h.Run(fmt.Sprintf("mount -t tmpfs -o mode=700,size=%d none '%s'", VolumeSize, v.device))
	v.Mount()
	return v
}

// Mount hides whatever is in Dir, also from running programs.
func (v *Volume) Mount() {
	v.host.Run(fmt.Sprintf("mkdir -p -m 700 %s; mount --bind '%s' %[1]s", v.Dir, v.device))
}

// Unmount shows what is beneath the mount point.
func (v *Volume) Unmount() { v.host.Run("umount --lazy " + v.Dir) }

// LeaveFree resizes the volume, so that it has room for so many more bytes.
func (v *Volume) LeaveFree(bytes int) {
	v.host.Run(fmt.Sprintf(`used=$(df -B1 --output=used '%s' | tail -1)
		mount -o remount,size=$((used + %d)) '%[1]s'`, v.device, bytes))
}

func (v *Volume) String() string { return v.host.Name + ":" + v.Dir }
