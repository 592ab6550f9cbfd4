//go:build linux && !portable

package ports

import "golang.org/x/sys/unix"

// inheritedKeepAlive returns the options that turn on keep-alive for all connections that a listener
// accepts. The interval and the count are the defaults of package net.
func inheritedKeepAlive() []socketOption {
	return []socketOption{
		{unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1},
		{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, int(keepAlive.Seconds())},
		{unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, 15},
		{unix.IPPROTO_TCP, unix.TCP_KEEPCNT, 9},
	}
}
