//go:build linux && !portable

package netaddr

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"
	"syscall"
)

// route is a default route.
type route struct {
	family byte
	metric uint32
	device int        // its index
	source netip.Addr // invalid if the route leaves the choice to the kernel
}

// defaultRoute returns the one that the kernel uses, which has the lowest metric. IPv4 goes before
// IPv6. Without any, the result is zero.
func defaultRoute() route {
	messages, _ := askKernel(syscall.RTM_GETROUTE) // addresses are of use without it
	var routes []route
	for _, m := range messages {
		if r, ok := parseRoute(&m); ok {
			routes = append(routes, r)
		}
	}
	if len(routes) == 0 {
		return route{}
	}
	return slices.MinFunc(routes, func(a, b route) int {
		return cmp.Or(cmp.Compare(a.family, b.family), cmp.Compare(a.metric, b.metric))
	})
}

// parseRoute reads a struct rtmsg and its attributes. Only a working default route of the main table is ok.
func parseRoute(m *syscall.NetlinkMessage) (r route, ok bool) {
	var head syscall.RtMsg
	_, err := binary.Decode(m.Data, binary.NativeEndian, &head)
	if err != nil || m.Header.Type != syscall.RTM_NEWROUTE {
		return r, false
	}
	works := head.Type == syscall.RTN_UNICAST && head.Flags&syscall.RTNH_F_DEAD == 0
	if !works || head.Dst_len != 0 || head.Table != syscall.RT_TABLE_MAIN {
		return r, false
	}
	r.family = head.Family
	attributes, err := syscall.ParseNetlinkRouteAttr(m)
	for _, a := range attributes {
		switch a.Attr.Type {
		case syscall.RTA_PRIORITY:
			r.metric = binary.NativeEndian.Uint32(a.Value)
		case syscall.RTA_OIF:
			r.device = int(binary.NativeEndian.Uint32(a.Value))
		case syscall.RTA_MULTIPATH: // the device of the first struct rtnexthop
			r.device = int(binary.NativeEndian.Uint32(a.Value[4:]))
		case syscall.RTA_PREFSRC:
			r.source, _ = netip.AddrFromSlice(a.Value)
		}
	}
	return r, err == nil
}

// leavesFrom reports whether the route may give its packets that source address.
func (r route) leavesFrom(ip netip.Addr, device int) bool {
	if r.source.IsValid() {
		return ip == r.source
	}
	return device == r.device && ip.Is4() == (r.family == syscall.AF_INET)
}
