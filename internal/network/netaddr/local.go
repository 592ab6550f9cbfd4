package netaddr

import (
	"net"
	"slices"
)

// unixClient is the address of all clients that come through a unix socket.
const unixClient = "@"

// FromThisMachine reports whether nobody else can have sent a request. remote is the address of its
// connection, and header returns the values of one of its headers. A proxy on this machine may speak
// for anybody.
func FromThisMachine(remote string, header func(name string) []string) bool {
	if len(header("X-Forwarded-For"))+len(header("Forwarded")) > 0 {
		return false
	}
	host, _, _ := net.SplitHostPort(remote) // "" is no address of this machine
	return remote == unixClient || isOwn(net.ParseIP(host))
}

func isOwn(ip net.IP) bool {
	own, _ := net.InterfaceAddrs() // if they cannot be listed, loopback has to do
	return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}
