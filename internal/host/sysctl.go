//go:build !linux

package host

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// memoryBySysctl returns the machine's memory in bytes, or 0 if the size is unknown.
func memoryBySysctl() int64 {
	name := "hw.physmem"
	if runtime.GOOS == "darwin" {
		name = "hw.memsize"
	}
	size, _ := unix.SysctlUint64(name)
	return int64(size)
}
