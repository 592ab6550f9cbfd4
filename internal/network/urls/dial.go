package urls

import (
	"cmp"
	"context"
	"net"
)

// Dial connects to an address; it has the form of net.Dialer.DialContext.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// Dialer returns a dial that reaches localhost as Resolve knows it. All other hosts are left to dial.
func Dialer(dial Dial) Dial { return dialer(dial, Resolve) }

func dialer(dial Dial, resolve func(context.Context, string) ([]string, error)) Dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		host, port, err := net.SplitHostPort(address)
		if err != nil || !isLocalhost(host) {
			return dial(ctx, network, address)
		}
		ips, err := resolve(ctx, host)
		if err != nil {
			return nil, err
		}
		var first error
		for _, ip := range ips {
			c, err := dial(ctx, network, net.JoinHostPort(ip, port))
			if err == nil {
				return c, nil
			}
			first = cmp.Or(first, err)
		}
		return nil, first
	}
}
