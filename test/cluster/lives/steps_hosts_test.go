//go:build long

package lives

import (
	"fmt"
	"path/filepath"
	"time"

	"pando/test/harness/hosts"
	"pando/test/harness/timing"
)

// move gives a member a new address.
func (l *life) move(stopped bool) {
	m, address := pick(l.random, l.members), l.network.NewAddress()
	l.note("%s from %s to %s", m.Name, m.Host.Address, address)
	if stopped {
		l.shutDown(m)
	}
	if l.coin() {
		l.runWithoutAddresses(m)
	}
	m.Host.SetAddress(address)
	l.awaitAddresses()
}

// swap gives two members each other's address. They then have to do without a third.
func (l *life) swap(stopped bool) {
	one := pick(l.random, l.members)
	other := pick(l.random, without(l.members, one))
	l.note("%s at %s and %s at %s", one.Name, one.Host.Address, other.Name, other.Host.Address)
	if stopped {
		l.shutDown(one, other)
	}
	hosts.SwapAddresses(one.Host, other.Host)
	l.awaitAddresses()
	third := pick(l.random, without(without(l.members, one), other))
	l.avoid(third)
	l.kill(third)
	l.awaitWrites(3)
	l.start(third)
	l.avoid(nil)
}

// cutPower restarts all members before DHCP gives them their old addresses.
func (l *life) cutPower() {
	leases := map[*member]string{}
	for _, m := range l.members {
		leases[m] = m.Host.Address
	}
	l.kill(l.members...)
	l.runWithoutAddresses(l.members...)
	for _, m := range l.members {
		m.Host.SetAddress(leases[m])
	}
	l.awaitAddresses()
}

// runWithoutAddresses takes the addresses of members away, and starts those that are stopped.
func (l *life) runWithoutAddresses(members ...*member) {
	delay := time.Duration(l.random.IntN(3000)) * time.Millisecond
	l.note("DHCP takes %v", delay)
	for _, m := range members {
		if m.Host.RemoveAddress(); !m.up {
			l.launch(m)
		}
	}
	timing.Hold(delay)
}

// awaitAddresses starts the members that are stopped, and waits until all know where the others are.
func (l *life) awaitAddresses() {
	for _, m := range l.members {
		if m.Moved(); !m.up {
			l.launch(m)
		}
	}
	for _, m := range l.members {
		l.await(m.Name+" to serve", m.healthy)
		l.await(m.Name+" to know the addresses", func() error { return l.compareMembers(m) })
	}
	l.ask("the voters to be chosen", l.compareManaged)
}

// shutDown stops or kills members.
func (l *life) shutDown(members ...*member) {
	pick(l.random, []func(...*member){l.stop, l.kill})(members...)
}

// renameHost expects a member to go on with its directory, under the new name.
func (l *life) renameHost() {
	m := pick(l.random, l.members)
	m.Host.Rename(fmt.Sprintf("%s.site%d.test", m.Name, l.random.IntN(100)))
	l.note("%s", m.Host.Name)
	l.shutDown(m)
	l.start(m)
	if got := m.Host.Run("ls"); got != filepath.Base(m.Dir) {
		l.t.Fatalf("%s has the directories %q", m.Name, got)
	}
}
