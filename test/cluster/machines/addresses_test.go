//go:build long

package machines

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pando/test/harness/hosts"
	"pando/test/harness/timing"
)

// dhcpDelay is how long members run before their machines have addresses.
const dhcpDelay = 3 * time.Second

// awaitFollowed is awaitCluster after a change of addresses. The first member must never list an
// address that other machines cannot reach.
func awaitFollowed(all ...*machine) {
	m, began := all[0], time.Now()
	m.t.Helper()
	m.await("the new addresses", func() error {
		members, _ := m.members() // lists reports the error
		if text := fmt.Sprint(members); strings.Contains(text, "//127.") || strings.Contains(text, "//172.") {
			m.t.Fatalf("%s lists %s", m.Name, text)
		}
		return m.lists(all...)
	})
	timing.AtMost(m.t, "following the addresses", time.Since(began), noticeWithin)
	awaitCluster(all...)
}

// TestPowerCut starts all members before DHCP gives them their old addresses.
func TestPowerCut(t *testing.T) {
	_, a, b, c := threeMachines(t)
	found(a, b, c)
	b.AddInterface("docker0", "172.17.0.1")
	leases := map[*machine]string{a: a.Address, b: b.Address, c: c.Address}
	for m := range leases {
		m.Kill()
		m.RemoveAddress()
	}
	restart(a, b, c)
	timing.Hold(dhcpDelay)
	for m, address := range leases {
		m.SetAddress(address)
	}
	for m := range leases {
		m.write("/second") // it has published its URLs by then
	}
	awaitFollowed(a, b, c)
}

func TestLateNewAddress(t *testing.T) {
	network, a, b, c := threeMachines(t)
	found(a, b, c)
	stop(c)
	c.RemoveAddress()
	restart(c)
	timing.Hold(dhcpDelay)
	c.SetAddress(network.NewAddress())
	awaitFollowed(a, b, c)
}

func TestFirstStartBeforeNetwork(t *testing.T) {
	network, a, b, _ := threeMachines(t)
	a.RemoveAddress()
	a.start("--init")
	timing.Hold(dhcpDelay)
	a.SetAddress(network.NewAddress())
	a.write("/first")
	awaitCluster(a)

	b.RemoveAddress()
	a.admit(b)
	timing.Hold(dhcpDelay)
	b.SetAddress(network.NewAddress())
	awaitFollowed(a, b)
}

// TestRunningMembersMove moves each member in turn, so also the leader.
func TestRunningMembersMove(t *testing.T) {
	network, a, b, c := threeMachines(t)
	found(a, b, c)
	for _, m := range []*machine{c, b, a} {
		m.SetAddress(network.NewAddress())
		awaitFollowed(a, b, c)
		m.write("/from-" + m.Name)
	}
	d := &machine{Host: network.Add("d"), t: t, dir: "d.etcd"}
	c.admit(d)
	awaitCluster(a, b, c, d)
}

func TestTwoRunningMembersMoveAtOnce(t *testing.T) {
	network, a, b, c := threeMachines(t)
	found(a, b, c)
	a.SetAddress(network.NewAddress())
	b.SetAddress(network.NewAddress())
	awaitFollowed(c, a, b)
}

// TestLostAddress keeps a running member without an address, while clients write.
func TestLostAddress(t *testing.T) {
	network, a, b, c := threeMachines(t)
	found(a, b, c)
	c.RemoveAddress()
	a.write("/second")
	timing.Hold(6 * time.Second) // the connections time out
	c.SetAddress(network.NewAddress())
	awaitFollowed(a, b, c)
	c.holds("/second")
}

func TestSwappedAddresses(t *testing.T) {
	t.Parallel()
	for _, state := range []string{"stopped", "running"} {
		t.Run(state, func(t *testing.T) {
			_, a, b, c := threeMachines(t)
			found(a, b, c)
			var rebooted []*machine
			if state == "stopped" {
				rebooted = []*machine{b, c}
			}
			stop(rebooted...)
			hosts.SwapAddresses(b.Host, c.Host)
			restart(rebooted...)
			b.awaitListed(c)
			c.awaitListed(b)
			awaitFollowed(a, b, c)
			stop(a)
			b.write("/second")
			c.holds("/second")
		})
	}
}

// TestAddressOfAbsentMember gives a member the address of one that returns later, at a new address.
func TestAddressOfAbsentMember(t *testing.T) {
	network, a, b, c := threeMachines(t)
	found(a, b, c)
	stop(b, c)
	taken := c.Address
	c.SetAddress(network.NewAddress())
	b.SetAddress(taken)
	restart(b)
	a.awaitListed(b)
	restart(c)
	awaitFollowed(a, b, c)
}

// TestOthersMoveMeanwhile lets a member return when no address that it knows is in use any more.
func TestOthersMoveMeanwhile(t *testing.T) {
	network, a, b, c := threeMachines(t)
	found(a, b, c)
	stop(c)
	a.SetAddress(network.NewAddress())
	b.awaitListed(a)
	b.SetAddress(network.NewAddress())
	a.awaitListed(b)
	restart(c)
	awaitFollowed(a, b, c)
}

// TestAllReturnElsewhere does what a container runtime may do. Members that cannot find each other
// have to say why, and go on when the old addresses return.
func TestAllReturnElsewhere(t *testing.T) {
	network, a, b, c := threeMachines(t)
	found(a, b, c)
	old := map[*machine]string{a: a.Address, b: b.Address, c: c.Address}
	stop(a, b, c)
	for m := range old {
		m.SetAddress(network.NewAddress())
	}
	restart(a, b, c)
	for m, address := range old {
		m.awaitLine("moved", address, m.Address)
	}
	stop(a, b, c)
	for m, address := range old {
		m.SetAddress(address)
	}
	restart(a, b, c)
	awaitFollowed(a, b, c)
}

// TestAllReturnUnderTheirNames has new addresses too, but the members' names lead to them.
func TestAllReturnUnderTheirNames(t *testing.T) {
	network, a, b, c := threeMachines(t)
	found(a, b, c)
	all := []*machine{a, b, c}
	stop(all...)
	for _, m := range all {
		m.SetAddress(network.NewAddress())
		for _, other := range all {
			other.Run(fmt.Sprintf("echo %s %s >>/etc/hosts", m.Address, m.Name))
		}
	}
	restart(all...)
	awaitFollowed(all...)
}

// TestAllAddressesRotate gives each member the address of the next, first stopped and then running.
func TestAllAddressesRotate(t *testing.T) {
	_, a, b, c := threeMachines(t)
	found(a, b, c)
	for _, rebooted := range [][]*machine{{a, b, c}, nil} {
		stop(rebooted...)
		hosts.SwapAddresses(a.Host, b.Host, c.Host)
		restart(rebooted...)
		for _, m := range []*machine{a, b, c} {
			a.awaitListed(m)
			m.awaitLine("moved", m.Address)
		}
		awaitFollowed(a, b, c)
	}
}
