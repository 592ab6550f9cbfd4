//go:build !linux

package cluster

import "net"

// New skips the test on other systems, which do not report the owner or the state of a connection.

func owner(net.Conn, []int) int { return -1 }
func givenUp(*net.TCPConn) bool { return false }
