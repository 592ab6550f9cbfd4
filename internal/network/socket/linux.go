//go:build linux && !portable

package socket

import (
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// receive and send are read and write for sockets, which take a little less: the system need not find out what the file is.
func receive(fd uintptr, p []byte) (int, syscall.Errno) { return call(unix.SYS_RECVFROM, fd, p, 0) }

func send(fd uintptr, p []byte) (int, syscall.Errno) {
	return call(unix.SYS_SENDTO, fd, p, unix.MSG_NOSIGNAL)
}

// call reads into p or writes from it, which is not empty.
func call(number, fd uintptr, p []byte, flags uintptr) (int, syscall.Errno) {
	for {
		n, _, failed := syscall.RawSyscall6(number, fd, uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)), flags, 0, 0)
		switch failed {
		case 0:
			return int(n), 0
		case syscall.EINTR:
		default:
			return 0, failed
		}
	}
}

// LimitUnsent has the system take no more than n bytes beyond what is on the way to the other end, so that what waits does so
// here, where it can be seen. A system that does not know how takes what it takes.
func (c *Conn) LimitUnsent(n int) {
	_ = c.raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, n) })
}

// LimitUnanswered ends the connection when the system at its other end has left something unanswered for so long, or has had no
// room for more: it fails then with ETIMEDOUT, after a quarter of an hour otherwise. The limit counts in milliseconds.
func (c *Conn) LimitUnanswered(d time.Duration) {
	_ = c.raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
	})
}

// Unacknowledged returns how many written bytes the other end has not acknowledged yet, or 0 if the
// system does not say.
func (c *Conn) Unacknowledged() (n int) {
	_ = c.raw.Control(func(fd uintptr) { n, _ = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	return n
}

// Stalled reports whether the kernel has timed out twice in a row while waiting for an acknowledgement.
func (c *Conn) Stalled() (stalled bool) {
	_ = c.raw.Control(func(fd uintptr) {
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		stalled = err == nil && info.Retransmits >= 2
	})
	return stalled
}
