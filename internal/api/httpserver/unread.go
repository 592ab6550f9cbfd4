//go:build linux && !portable

package httpserver

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// tellUnread has the kernel say with each read whether more is left. Linux does so for TCP since 4.18.
func tellUnread(fd uintptr) {
	_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_INQ, 1) // without it, nothing is ever drained
}

// readAndTell reads without waiting. drained says that it has read something, and that neither
// bytes nor the end of the stream are left. A short read alone would not rule out the end.
func readAndTell(fd uintptr, p []byte) (n int, drained bool, failed syscall.Errno) {
	var told struct {
		unix.Cmsghdr
		unread int32
	}
	into := unix.Iovec{Base: &p[0]}
	into.SetLen(len(p))
	m := unix.Msghdr{Iov: &into, Iovlen: 1, Control: (*byte)(unsafe.Pointer(&told))}
	m.SetControllen(int(unsafe.Sizeof(told)))
	read, _, failed := syscall.RawSyscall(unix.SYS_RECVMSG, fd, uintptr(unsafe.Pointer(&m)), 0)
	if failed != 0 {
		return 0, false, failed
	}
	return int(read), read > 0 && told.Type == unix.TCP_CM_INQ && told.unread == 0, 0
}
