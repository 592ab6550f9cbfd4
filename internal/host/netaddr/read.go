package netaddr

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
	"syscall"

	"go.etcd.io/etcd/pkg/v3/netutil"
)

// Read returns the global addresses of the devices that are up. It asks netlink itself, because
// package net does not say which addresses are temporary.
func Read() (Machine, error) {
	devices, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	dump, err := syscall.NetlinkRIB(syscall.RTM_GETADDR, syscall.AF_UNSPEC)
	if err != nil {
		return nil, err
	}
	messages, err := syscall.ParseNetlinkMessage(dump)
	if err != nil {
		return nil, err
	}
	source, _ := netutil.GetDefaultHost() // "" without a default route; it may be link-local
	var all Machine
	routed := ""
	for _, message := range messages {
		switch a, ok := parse(&message, devices); {
		case !ok:
		case a.Host() == source:
			all, routed = slices.Insert(all, 0, a), a.Device
		default:
			all = append(all, a)
		}
	}
	for i := range all {
		all[i].Routed = all[i].Device == routed
	}
	return slices.DeleteFunc(all, func(a Address) bool { return !a.Prefix.Addr().IsGlobalUnicast() }), nil
}

// parse reads a struct ifaddrmsg and its attributes. It is not ok if the address cannot be used.
func parse(m *syscall.NetlinkMessage, devices []net.Interface) (a Address, ok bool) {
	if m.Header.Type != syscall.RTM_NEWADDR || len(m.Data) < syscall.SizeofIfAddrmsg {
		return a, false
	}
	bits, flags, index := int(m.Data[1]), m.Data[2], int(binary.NativeEndian.Uint32(m.Data[4:]))
	i := slices.IndexFunc(devices, func(d net.Interface) bool { return d.Index == index && d.Flags&net.FlagUp != 0 })
	attributes, err := syscall.ParseNetlinkRouteAttr(m)
	if i < 0 || err != nil || flags&syscall.IFA_F_DADFAILED != 0 {
		return a, false
	}
	var ip netip.Addr
	for _, attribute := range attributes {
		// On a point-to-point link IFA_ADDRESS is the other end.
		if kind := attribute.Attr.Type; kind == syscall.IFA_LOCAL || kind == syscall.IFA_ADDRESS && !ip.IsValid() {
			ip, _ = netip.AddrFromSlice(attribute.Value)
		}
	}
	fleeting := ip.Is6() && flags&(syscall.IFA_F_TEMPORARY|syscall.IFA_F_DEPRECATED) != 0
	return Address{Prefix: netip.PrefixFrom(ip, bits), Device: devices[i].Name, Fleeting: fleeting}, ip.IsValid()
}
