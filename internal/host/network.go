package host

import (
	"context"
	"net"
)

// Network takes the place of the machine's TCP for a member that runs inside a test.
type Network interface {
	Listen(address string) net.Listener
	Dial(ctx context.Context, address string) (net.Conn, error)
}

// Dialer returns d.DialContext if n is nil. Otherwise it dials on n, within d.Timeout.
func Dialer(n Network, d *net.Dialer) func(ctx context.Context, network, address string) (net.Conn, error) {
	if n == nil {
		return d.DialContext
	}
	return func(ctx context.Context, _, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, d.Timeout)
		defer cancel()
		return n.Dial(ctx, address)
	}
}
