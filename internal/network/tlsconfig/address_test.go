package tlsconfig

import (
	"context"
	"crypto/x509"
	"net"
	"net/netip"
	"testing"
)

// zone knows one host, and never answers about the name "slow".
type zone struct{}

var member = netip.MustParseAddr("192.0.2.1")

func (zone) LookupNetIP(ctx context.Context, _, host string) ([]netip.Addr, error) {
	switch host {
	case "alias.example":
		return []netip.Addr{netip.AddrFrom16(member.As16())}, nil
	case "slow":
		<-ctx.Done()
	}
	return nil, &net.DNSError{IsNotFound: true}
}

func (zone) LookupAddr(context.Context, string) ([]string, error) {
	return []string{"M1.etcd.svc.example."}, nil
}

func TestCertificateForAnAddress(t *testing.T) {
	for want, all := range map[bool][][]string{
		true: {
			{}, {"192.0.2.1"}, {"192.0.2.2", "alias.example"}, {"m1.etcd.svc.example"}, {"*.svc.example"}, {"slow", "alias.example"},
		},
		false: {{"192.0.2.2"}, {"other.example"}, {"*.vc.example"}, {"svc.example"}, {"*.m1.etcd.svc.example"}},
	} {
		for _, hosts := range all {
			var leaf x509.Certificate
			for _, host := range hosts {
				if ip := net.ParseIP(host); ip != nil {
					leaf.IPAddresses = append(leaf.IPAddresses, ip)
				} else {
					leaf.DNSNames = append(leaf.DNSNames, host)
				}
			}
			if namesAddress(t.Context(), zone{}, &leaf, member) != want {
				t.Errorf("%v: want %v", hosts, want)
			}
		}
	}
}
