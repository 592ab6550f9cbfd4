//go:build linux && !portable

package netaddr

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
	"syscall"
)

// Read returns the global addresses of the devices that are up. It asks netlink itself, because
// package net does not say which addresses are temporary.
func Read() (Machine, error) {
	devices, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	messages, err := askKernel(syscall.RTM_GETADDR)
	if err != nil {
		return nil, err
	}
	way := defaultRoute()
	var all Machine
	routed := ""
	for _, message := range messages {
		switch a, ok := parse(&message, devices); {
		case !ok:
		case routed == "" && way.leavesFrom(a.Prefix.Addr(), deviceOf(&message)): // it may be link-local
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

func askKernel(table int) ([]syscall.NetlinkMessage, error) {
	dump, err := syscall.NetlinkRIB(table, syscall.AF_UNSPEC)
	if err != nil {
		return nil, err
	}
	return syscall.ParseNetlinkMessage(dump)
}

// deviceOf returns the index of the device in a struct ifaddrmsg.
func deviceOf(m *syscall.NetlinkMessage) int { return int(binary.NativeEndian.Uint32(m.Data[4:])) }

// parse reads a struct ifaddrmsg and its attributes. It is not ok if the address cannot be used.
func parse(m *syscall.NetlinkMessage, devices []net.Interface) (a Address, ok bool) {
	if m.Header.Type != syscall.RTM_NEWADDR || len(m.Data) < syscall.SizeofIfAddrmsg {
		return a, false
	}
	bits, flags, index := int(m.Data[1]), m.Data[2], deviceOf(m)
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
