package server

import (
	"fmt"
	"io"
	"net"
	"syscall"
)

// reserve takes a port for this test process; nil if another has it. The name of the socket is the kernel's and belongs to the
// network that the port is in, whoever the user is.
func reserve(port int) io.Closer {
	l, err := net.Listen("unix", fmt.Sprintf("@pando-test-port-%d", port))
	if err != nil {
		return nil
	}
	return l
}

// isFree reports whether a server could listen on a port. It only binds: a child that is forked
// meanwhile keeps a copy of the socket for a moment, and a listening one would block the port.
func isFree(port int) bool {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(fd)
	return syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) == nil &&
		syscall.Bind(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}) == nil
}
