// Package netaddr knows this machine's addresses, and chooses the one to advertise. Only Read and
// FromThisMachine look at the machine.
package netaddr

import (
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// Address is one at which other machines may reach this one.
type Address struct {
	Prefix netip.Prefix // the address, and the length of its subnet
	Device string
	// Routed says that the default route leaves by its device.
	Routed bool
	// Fleeting is true of IPv6's temporary and deprecated addresses, which end within days.
	Fleeting bool
}

// Host is the address as text.
func (a Address) Host() string { return a.Prefix.Addr().String() }

// guestBridges begin the names of devices that lead only to this machine's containers and guests.
// Many machines have the same address there.
var guestBridges = []string{"docker", "br-", "podman", "cni", "virbr", "lxcbr", "lxdbr", "incusbr", "flannel", "kube-"}

// lasting reports whether the address is fit to be advertised.
func (a Address) lasting() bool {
	bridge := slices.ContainsFunc(guestBridges, func(name string) bool { return strings.HasPrefix(a.Device, name) })
	return !a.Fleeting && (a.Routed || !bridge)
}

func (a Address) isNear(host string) bool {
	ip, err := netip.ParseAddr(host)
	return err == nil && a.Prefix.Contains(ip)
}

// Machine is a machine's addresses. That of the default route comes first.
type Machine []Address

// Has reports whether host is one of the addresses.
func (m Machine) Has(host string) bool {
	return slices.ContainsFunc(m, func(a Address) bool { return a.Host() == host })
}

// first returns an address that passes the earliest test which any passes.
func (m Machine) first(tests ...func(Address) bool) (Address, bool) {
	for _, test := range tests {
		if i := slices.IndexFunc(m, test); i >= 0 {
			return m[i], true
		}
	}
	return Address{}, false
}

// Routed returns the address of the default route.
func (m Machine) Routed() (Address, bool) {
	return m.first(
		func(a Address) bool { return a.Routed && a.lasting() },
		func(a Address) bool { return a.Routed },
	)
}

// Best returns the address for a server that knows nothing of its past or its peers.
func (m Machine) Best() (Address, bool) {
	if a, ok := m.Routed(); ok {
		return a, true
	}
	return m.first(Address.lasting, func(Address) bool { return true })
}

// Follow returns the host to advertise now. last is the one advertised so far, or "". The result is
// last if nothing has clearly taken its place: DHCP may be about to bring it back.
func (m Machine) Follow(last string, peers []string) string {
	peers = slices.DeleteFunc(slices.Clone(peers), m.Has)
	a, ok := m.first(
		func(a Address) bool { return a.lasting() && a.Host() == last },
		func(a Address) bool { return a.lasting() && a.isNear(last) },
		func(a Address) bool { return !a.Fleeting && slices.ContainsFunc(peers, a.isNear) },
	)
	if !ok {
		a, ok = m.Routed()
	}
	if !ok && (last == "" || IsLoopback(last) || m.Has(last)) {
		a, ok = m.first(Address.lasting)
	}
	if !ok {
		return last
	}
	return a.Host()
}

// IsLoopback reports whether a host leads to the machine that dials it.
func IsLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

// IsWildcard reports whether a host stands for every interface.
func IsWildcard(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }

// Hosts returns the hosts of URLs.
func Hosts(urls []string) (hosts []string) {
	for _, text := range urls {
		if u, err := url.Parse(text); err == nil {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}

// Fill puts a host in the place of each wildcard. The result is sorted, and has no URL twice.
func Fill(urls []string, host string) (filled []string) {
	for _, text := range urls {
		if u, err := url.Parse(text); err == nil && strings.HasPrefix(u.Scheme, "http") && IsWildcard(u.Hostname()) {
			u.Host = net.JoinHostPort(host, u.Port())
			text = u.String()
		}
		filled = append(filled, text)
	}
	slices.Sort(filled)
	return slices.Compact(filled)
}
