package urls

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"
	"time"
)

// localPatience is how long a name server may be asked for localhost where the hosts file lacks it.
const localPatience = time.Second

// Resolve returns the IP addresses of a host, at least one, those of IPv4 first. localhost is this machine, whatever the hosts
// file and the name servers do not know.
func Resolve(ctx context.Context, host string) ([]string, error) {
	return resolve(ctx, host, net.DefaultResolver.LookupIPAddr)
}

func resolve(ctx context.Context, host string, lookup func(context.Context, string) ([]net.IPAddr, error)) ([]string, error) {
	local := isLocalhost(host)
	if local {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, localPatience)
		defer cancel()
	}
	found, err := lookup(ctx, host)
	if err != nil && local {
		return []string{"127.0.0.1"}, nil
	}
	slices.SortStableFunc(found, func(a, b net.IPAddr) int { return cmp.Compare(len(b.IP.To4()), len(a.IP.To4())) })
	var all []string
	for _, a := range found {
		all = append(all, a.String())
	}
	return all, err
}

func isLocalhost(host string) bool {
	return strings.EqualFold(strings.TrimSuffix(host, "."), "localhost")
}
