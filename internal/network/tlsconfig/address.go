package tlsconfig

import (
	"context"
	"crypto/x509"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// lookupTimeout bounds the questions to DNS of one handshake.
const lookupTimeout = 10 * time.Second

// resolver is what checkAddress asks of DNS.
type resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupAddr(ctx context.Context, address string) ([]string, error)
}

// checkAddress refuses a certificate that names hosts, none of which has the address that the
// connection comes from. A connection without an IP address has none to compare.
func (s *Source) checkAddress(ctx context.Context, leaf *x509.Certificate, from net.Addr) error {
	remote, err := netip.ParseAddrPort(from.String())
	if err != nil || s.o.CheckAddress == nil || !s.o.CheckAddress() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if namesAddress(ctx, net.DefaultResolver, leaf, remote.Addr().Unmap().WithZone("")) {
		return nil
	}
	return &narrowedError{advisef("its certificate, for %s, does not name the address that it connects from. etcd checked that "+
		"before the takeover; --peer-skip-client-san-verification turns it off", name(leaf))}
}

// namesAddress reports whether a certificate names an address, a host that has it, or nothing at all. A
// wildcard cannot be resolved, so the names of the address count, too.
func namesAddress(ctx context.Context, dns resolver, leaf *x509.Certificate, ip netip.Addr) bool {
	switch {
	case slices.ContainsFunc(leaf.IPAddresses, net.IP(ip.AsSlice()).Equal):
		return true
	case len(leaf.DNSNames) == 0:
		return len(leaf.IPAddresses) == 0
	}
	named := make(chan bool, len(leaf.DNSNames)+1) // one name that DNS is slow about holds up no other
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, host := range leaf.DNSNames {
		go func() { named <- !strings.HasPrefix(host, "*.") && resolvesTo(ctx, dns, host, ip) }()
	}
	go func() {
		hosts, _ := dns.LookupAddr(ctx, ip.String()) // without an answer there are none
		named <- slices.ContainsFunc(hosts, func(host string) bool { return covers(leaf.DNSNames, host) })
	}()
	found := false
	for range cap(named) {
		if <-named {
			found = true
			cancel()
		}
	}
	return found
}

func resolvesTo(ctx context.Context, dns resolver, host string, ip netip.Addr) bool {
	all, _ := dns.LookupNetIP(ctx, "ip", host) // without an answer there are none
	return slices.ContainsFunc(all, func(a netip.Addr) bool { return a.Unmap().WithZone("") == ip })
}

// covers reports whether a host is one of the names. A wildcard stands for any number of labels, as
// in etcd: the pods of Kubernetes rely on it.
func covers(names []string, host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	return slices.ContainsFunc(names, func(name string) bool {
		domain, wildcard := strings.CutPrefix(strings.ToLower(name), "*.")
		return wildcard && strings.HasSuffix(host, "."+domain) || !wildcard && host == domain
	})
}
