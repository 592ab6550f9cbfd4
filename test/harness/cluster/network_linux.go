package cluster

import (
	"net"

	"golang.org/x/sys/unix"
)

// givenUp reports whether the member that opened a connection has closed it already. The kernel accepted it while the way was
// cut; on a real network the other member would never hear of it.
func givenUp(c *net.TCPConn) bool {
	raw, err := c.SyscallConn()
	if err != nil {
		return true
	}
	closed := true
	err = raw.Control(func(fd uintptr) {
		const established = 1 // TCP_ESTABLISHED
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		closed = err != nil || info.State != established
	})
	return closed || err != nil
}
