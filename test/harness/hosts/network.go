// Package hosts gives a test machines of its own. Each has its own network interfaces, host name,
// /etc/hosts and working directory, so programs run there with their default ports and directories.
//
//	network := hosts.NewNetwork(t)
//	a := network.Add("a") // at 10.0.0.1
//	s := a.Launch("pando", "--init")
//	a.SetAddress(network.NewAddress())
//	a.Run("pando token")
//
// Hosts are namespaces, which takes root. No route leads out of their network, and the real machine's
// network does not change. Methods are called by the test's goroutine, unless they say otherwise.
package hosts

import (
	"context"
	"fmt"
	"net"
	"os"
	"runtime"
	"strings"
	"testing"

	"pando/test/harness/need"
)

// The router is every host's default route. It forwards nothing.
const routerV4, routerV6 = "10.0.0.254", "fd00::fe"

// Network is 10.0.0.0/24 and fd00::/64 on a bridge. It ends with the test.
type Network struct {
	t         testing.TB
	router    *Host // has the bridges
	hosts     []*Host
	home      string // where each host mounts its disk
	addresses int    // how many were given out
	links     int    // how many interfaces were plugged in
}

// NewNetwork makes a network without hosts, or skips the test.
func NewNetwork(t testing.TB) *Network {
	t.Helper()
	need.Test(t, need.Root(), need.Program("ip", "nsenter"))
	n := &Network{t: t, home: t.TempDir()}
	n.router = &Host{Name: "router", network: n, Env: []string{"PATH=" + systemPath}}
	n.router.boot(idle)
	n.router.Run("ip link add name eth0 up type bridge; ip address add " + routerV4 + "/24 dev eth0")
	return n
}

// NewAddress returns an address that no host has had: 10.0.0.1, 10.0.0.2 and so on.
func (n *Network) NewAddress() string {
	n.addresses++
	return fmt.Sprint("10.0.0.", n.addresses)
}

// plug connects a new interface to those of other hosts that have the same name. It returns the
// router's end of the cable.
func (h *Host) plug(device string) (port string) {
	n := h.network
	n.links++
	port = fmt.Sprint("port", n.links)
	n.router.Run(fmt.Sprintf(`ip link show dev %[1]s || ip link add name %[1]s up type bridge
		ip link add name %[2]s up master %[1]s type veth peer name %[1]s netns %[3]d`,
		device, port, h.first.PID()))
	h.Run("ip link set up dev " + device)
	return port
}

// AddInterface adds an interface with an address in a /24. The default route stays as it is.
func (h *Host) AddInterface(device, address string) {
	h.plug(device)
	h.Run(fmt.Sprintf("ip address add %s/24 dev %s", address, device))
}

// RemoveAddress leaves the host as it is before DHCP answers: eth0 has no address and no route.
func (h *Host) RemoveAddress() {
	h.Run("ip address flush dev eth0 scope global")
	h.Address = ""
}

// SetAddress replaces the address of eth0, and sets the default route. The other hosts forget who
// had the address before, as they do when a DHCP client announces it.
func (h *Host) SetAddress(address string) {
	h.RemoveAddress()
	h.Run(fmt.Sprintf("ip address add %s/24 dev eth0; ip route replace default via %s", address, routerV4))
	h.Address = address
	for _, other := range h.network.hosts {
		if other != h && other.first.Running() {
			other.Run("ip neighbour flush to " + address)
		}
	}
}

// SwapAddresses gives each host the address of the next, and the last host that of the first.
func SwapAddresses(all ...*Host) {
	var addresses []string
	for _, h := range all {
		addresses = append(addresses, h.Address)
		h.RemoveAddress()
	}
	for i, h := range all {
		h.SetAddress(addresses[(i+1)%len(all)])
	}
}

// UseIPv6 replaces 10.0.0.N by the stable address fd00::N and a temporary one, which the kernel
// prefers for outgoing connections.
func (h *Host) UseIPv6() {
	stable := strings.Replace(h.Address, "10.0.0.", "fd00::", 1)
	h.RemoveAddress()
	h.Run(fmt.Sprintf(`cd /proc/sys/net/ipv6/conf/eth0; echo 0 >accept_dad; echo 2 >use_tempaddr
		ip address add %s/64 dev eth0 mngtmpaddr nodad; ip -6 route add default via %s`, stable, routerV6))
	h.Await("ip -6 address show dev eth0 temporary -tentative", "fd00:")
	h.Address = stable
}

// DropIncoming drops IPv4 connections from other hosts to a TCP port, until open is called.
func (h *Host) DropIncoming(port int) (open func()) {
	rule := fmt.Sprintf("pref 1 iif eth0 ipproto tcp dport %d blackhole", port)
	h.Run("ip rule add " + rule + "; ip rule add pref 2 lookup local; ip rule del pref 0")
	return func() { h.Run("ip rule add pref 0 lookup local; ip rule del pref 2; ip rule del " + rule) }
}

// Isolate drops all that eth0 sends and receives. Its link stays up.
func (h *Host) Isolate() { h.network.router.Run("ip link set nomaster dev " + h.port) }

// Reconnect ends Isolate.
func (h *Host) Reconnect() { h.network.router.Run("ip link set master eth0 dev " + h.port) }

// Dial connects to an IP address and port as a program on the host does. Any goroutine may call it.
func (h *Host) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	there, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", h.first.PID()))
	if err != nil {
		return nil, err
	}
	defer there.Close()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	here, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	defer here.Close()
	if err := enterNetwork(there); err != nil {
		return nil, err
	}
	// The thread has to return. If it ended instead, every server that it has started would be killed.
	defer func() {
		if err := enterNetwork(here); err != nil {
			panic(err)
		}
	}()
	return new(net.Dialer).DialContext(ctx, network, address)
}
