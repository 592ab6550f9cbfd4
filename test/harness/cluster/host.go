package cluster

import (
	"context"
	"net"
	"path/filepath"

	"pando/test/harness/hosts"
)

// placeOn gives a member the default addresses and directory of a host.
func (m *Member) placeOn(h *hosts.Host) {
	m.Host, m.Dir = h, defaultDir(h)
	// Only Dial reaches the host. Port 0 keeps other clients from a server of the real machine.
	m.client, m.Endpoint = "127.0.0.1:2379", "https://127.0.0.1:0"
	m.Moved()
	if !m.cluster.options.SelfManaged {
		m.peer = net.JoinHostPort(h.Address, "2380")
		m.Endpoint, m.PeerURL = "http://"+h.Forward(m.client), "http://"+m.peer
	}
}

func defaultDir(h *hosts.Host) string { return filepath.Join(h.Disk, h.Name+".etcd") }

// Moved records that the test has changed the address of the member's host.
func (m *Member) Moved() { m.PeerURL = "https://" + net.JoinHostPort(m.Host.Address, "2380") }

// Clone prepares a Spare with the member's name on a clone of its host.
func (m *Member) Clone() *Member {
	twin := &Member{cluster: m.cluster, Name: m.Name, binary: m.binary, removed: true}
	twin.placeOn(m.Host.Clone())
	twin.Dir = filepath.Join(twin.Host.Disk, filepath.Base(m.Dir)) // the host may have been renamed
	twin.initial, twin.state = twin.Name+"="+twin.PeerURL, "new"
	return m.cluster.register(twin)
}

// Dial connects to the member's client port, also on a host. Any goroutine may call it.
func (m *Member) Dial(ctx context.Context) (net.Conn, error) {
	if m.Host != nil {
		return m.Host.Dial(ctx, "tcp", m.client)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", m.client)
}
