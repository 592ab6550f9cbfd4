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

type networkKey struct{}

// WithNetwork returns a context in which a ContextDialer dials on n.
func WithNetwork(ctx context.Context, n Network) context.Context {
	return context.WithValue(ctx, networkKey{}, n)
}

// ContextDialer is Dialer for the calls that a starting member makes to find its cluster. It takes
// the Network from the context of each call.
func ContextDialer(d *net.Dialer) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		n, _ := ctx.Value(networkKey{}).(Network)
		return Dialer(n, d)(ctx, network, address)
	}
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
