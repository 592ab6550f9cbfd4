//go:build !linux || portable

package netaddr

import (
	"net"
	"net/netip"
	"slices"
)

// Read returns the global addresses of the devices that are up. It cannot tell which addresses are
// temporary.
func Read() (Machine, error) {
	devices, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	source := defaultSource()
	var all Machine
	for _, device := range devices {
		prefixes := globalPrefixes(device)
		routed := slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Addr() == source })
		for _, prefix := range prefixes {
			a := Address{Prefix: prefix, Device: device.Name, Routed: routed}
			if prefix.Addr() == source {
				all = slices.Insert(all, 0, a)
			} else {
				all = append(all, a)
			}
		}
	}
	return all, nil
}

func globalPrefixes(device net.Interface) (prefixes []netip.Prefix) {
	if device.Flags&net.FlagUp == 0 {
		return nil
	}
	addresses, _ := device.Addrs() // a device that has just been removed has no addresses
	for _, address := range addresses {
		prefix, err := netip.ParsePrefix(address.String())
		if err == nil && prefix.Addr().IsGlobalUnicast() {
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}

// defaultSource returns the source address of the default route, or the zero address. Connecting a
// UDP socket only looks up the route, and sends nothing. The destinations are reserved for
// documentation, so no more specific route should lead to them.
func defaultSource() netip.Addr {
	for _, destination := range []string{"203.0.113.1:9", "[2001:db8:ffff::1]:9"} {
		if c, err := net.Dial("udp", destination); err == nil {
			source := c.LocalAddr().(*net.UDPAddr).AddrPort().Addr()
			c.Close()
			return source.Unmap()
		}
	}
	return netip.Addr{}
}
