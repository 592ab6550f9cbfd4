// Package memnet is TCP in memory, for whole members under testing/synctest. As with TCP, a cut loses
// nothing: bytes wait until it is healed, or until one end gives up.
package memnet

import (
	"context"
	"net"
	"sync"
	"syscall"
	"time"

	"pando/internal/api/httpserver"
	"pando/internal/wait"
)

// Network connects hosts. Any goroutine may call its methods.
type Network struct {
	mu      sync.Mutex // also guards the hosts and their connections
	hosts   map[string]*Host
	cut     map[way]bool
	walls   map[way]bool // see Firewall
	delay   time.Duration
	rates   map[string]int // see Narrow
	refused string
	open    map[*conn]bool
}

// way is one direction between two hosts.
type way struct{ from, to string }

// New returns a network without hosts.
func New() *Network {
	return &Network{
		hosts: map[string]*Host{}, cut: map[way]bool{}, walls: map[way]bool{},
		rates: map[string]int{}, open: map[*conn]bool{},
	}
}

// change calls do under the lock, and then has every reader look again.
func (n *Network) change(do func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	do()
	for c := range n.open {
		c.changed.Broadcast()
	}
}

// Cut holds back what one host sends to another.
func (n *Network) Cut(from, to string) { n.change(func() { n.cut[way{from, to}] = true }) }

// Firewall keeps one host from dialling another. The connections that the other host dials still work.
func (n *Network) Firewall(from, to string) { n.change(func() { n.walls[way{from, to}] = true }) }

// Heal ends a Cut and a Firewall.
func (n *Network) Heal(from, to string) {
	n.change(func() {
		delete(n.cut, way{from, to})
		delete(n.walls, way{from, to})
	})
}

// Delay sets how long bytes travel.
func (n *Network) Delay(d time.Duration) { n.change(func() { n.delay = d }) }

// Narrow limits the bytes per second that each connection carries to a host. A rate of 0 is no limit.
func (n *Network) Narrow(to string, rate int) { n.change(func() { n.rates[to] = rate }) }

// Refuse fails each write that begins with a text, such as the first line of a request.
func (n *Network) Refuse(prefix string) { n.change(func() { n.refused = prefix }) }

// Host is the network of one process. It implements host.Network.
type Host struct {
	n     *Network
	name  string
	ports map[string]*httpserver.Inbox // by address
	dead  bool
}

// Host returns a host, which replaces any earlier one of that name.
func (n *Network) Host(name string) *Host {
	h := &Host{n: n, name: name, ports: map[string]*httpserver.Inbox{}}
	n.change(func() { n.hosts[name] = h })
	return h
}

// Reset closes the host's connections.
func (h *Host) Reset() {
	h.n.change(func() {
		for c := range h.n.open {
			if c.host == h {
				c.close()
			}
		}
	})
}

// Kill closes the host's connections and allows no new ones, as the end of its process does.
func (h *Host) Kill() {
	h.n.change(func() { h.dead = true })
	h.Reset()
}

// Revive undoes Kill, as for a machine that resumes from a memory image. The host takes its name back.
func (h *Host) Revive() { h.n.change(func() { h.dead, h.n.hosts[h.name] = false, h }) }

// Listen implements host.Network.
func (h *Host) Listen(address string) net.Listener {
	l := httpserver.NewInbox()
	h.n.change(func() { h.ports[address] = l })
	return l
}

// Dial implements host.Network. It takes a round trip, and tries again each second during a cut.
func (h *Host) Dial(ctx context.Context, address string) (net.Conn, error) {
	name, _, _ := net.SplitHostPort(address)
	for cut := true; cut; {
		h.n.mu.Lock()
		pause := 2 * h.n.delay
		cut = h.n.cut[way{h.name, name}] || h.n.cut[way{name, h.name}] || h.n.walls[way{h.name, name}]
		h.n.mu.Unlock()
		if cut {
			pause = time.Second
		}
		if !wait.Sleep(ctx, pause) {
			return nil, ctx.Err()
		}
	}
	h.n.mu.Lock()
	defer h.n.mu.Unlock()
	to := h.n.hosts[name]
	if h.dead || to == nil || to.dead || to.ports[address] == nil {
		return nil, syscall.ECONNREFUSED
	}
	here, there := h.newConn(), to.newConn()
	here.other, there.other = there, here
	go to.ports[address].HandOver(there) // the backlog; it ends with the listener, and synctest waits
	return here, nil
}
