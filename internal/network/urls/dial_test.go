package urls

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
)

// TestDialer: localhost is reached at the first of its addresses that answers, and no other host is looked up here.
func TestDialer(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	refused := errors.New("refused")
	var asked []string
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		asked = append(asked, address)
		if address != l.Addr().String() {
			return nil, refused
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	both := func(context.Context, string) ([]string, error) { return []string{"::1", "127.0.0.1"}, nil }
	for _, host := range []string{"localhost", "LOCALHOST", "localhost."} {
		asked = nil
		c, err := dialer(dial, both)(t.Context(), "tcp", host+":"+port)
		if err != nil || !slices.Equal(asked, []string{"[::1]:" + port, "127.0.0.1:" + port}) {
			t.Fatalf("%s: %q, %v", host, asked, err)
		}
		c.Close()
	}
	for _, address := range []string{"node1:1", "localhost.example:1", "[::1]:1", "localhost"} {
		asked = nil
		if _, err := dialer(dial, nil)(t.Context(), "tcp", address); err != refused || !slices.Equal(asked, []string{address}) {
			t.Errorf("%s: %q, %v", address, asked, err)
		}
	}
}
