package ports

import (
	"net"
	"path/filepath"
	"testing"

	"pando/test/harness/must"
)

// The count covers all listeners of a port, and neither refused nor closed connections.
func TestTheLargestHolderIsNamed(t *testing.T) {
	var ls listeners
	for _, at := range [][2]string{{"tcp", "127.0.0.1:0"}, {"tcp", "127.0.0.1:0"}, {"unix", filepath.Join(t.TempDir(), "s")}} {
		l, err := net.Listen(at[0], at[1])
		must.Succeed(t, err)
		ls = append(ls, listener{Listener: l})
	}
	defer ls.close()
	tcp, otherTCP, unix := 0, 1, 2
	var held *holders
	ls.limit(3, false, func(h *holders) { held = h })
	var all []net.Conn
	connect := func(i int) net.Conn {
		client, err := net.Dial(ls[i].Addr().Network(), ls[i].Addr().String())
		must.Succeed(t, err)
		t.Cleanup(func() { client.Close() })
		accepted, err := ls[i].Accept()
		must.Succeed(t, err)
		all = append(all, accepted)
		return accepted
	}
	expect := func(want string) {
		t.Helper()
		if got := held.largest().String; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	first := connect(tcp)
	connect(otherTCP)
	for range 4 { // all but the first are refused
		connect(unix)
	}
	expect("127.0.0.1 (2)")
	first.Close()
	connect(unix)
	expect("Unix sockets (2)")
	for _, c := range all {
		c.Close()
	}
	if len(held.open) > 0 {
		t.Errorf("closed connections are still counted: %v", held.open)
	}
}

// connFrom has only a remote address, because a test machine may lack IPv6.
type connFrom struct {
	net.Conn
	remote net.TCPAddr
}

func (c connFrom) RemoteAddr() net.Addr { return &c.remote }

func TestHoldersOnAPortForIPv6(t *testing.T) {
	for want, remotes := range map[string][]net.TCPAddr{
		"10.0.0.9 (2)":     {{IP: net.IP{10, 0, 0, 9}}, {IP: net.ParseIP("::ffff:10.0.0.9")}, {IP: net.IPv6loopback}},
		"2001:db8::9 (2)":  {{IP: net.ParseIP("2001:db8::9"), Port: 1}, {IP: net.ParseIP("2001:db8::9"), Port: 2}},
		"fe80::9%eth0 (1)": {{IP: net.ParseIP("fe80::9"), Zone: "eth0"}},
	} {
		held := newHolders()
		for _, remote := range remotes {
			held.add(connFrom{remote: remote}, 1)
		}
		if got := held.largest().String; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
