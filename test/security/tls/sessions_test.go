package tls

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// expectTickets checks with both versions of TLS whether a port gives a session ticket to a client.
func expectTickets(t *testing.T, want bool, endpoint string, config *tls.Config) {
	t.Helper()
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		c := config.Clone()
		c.MaxVersion, c.ClientSessionCache = version, tls.NewLRUClientSessionCache(1)
		_, _, err := server.Fetch(client(c), http.MethodGet, endpoint+"/version", "")
		must.Succeed(t, err)
		if _, got := c.ClientSessionCache.Get("127.0.0.1"); got != want {
			t.Errorf("%s with %s: got a ticket: %t", endpoint, tls.VersionName(version), got)
		}
	}
}

func TestPortsThatDemandCertificatesGiveNoTickets(t *testing.T) {
	t.Parallel()
	a := newAuthorities(t)
	config := trusting(a.ca, a.good)
	for name, flags := range map[string][]string{
		"demanded":     a.ca.MutualFlags(a.server),
		"not demanded": a.server.Flags(a.server.PeerFlags()...),
	} {
		t.Run(name, func(t *testing.T) {
			metrics := "https://" + server.FreeAddr(t)
			s := server.Start(t, server.Options{
				TLS: config, PeerTLS: true, Client: server.FreeAddr(t), Args: append(flags, "--listen-metrics-urls", metrics),
			})
			for _, endpoint := range []string{s.Endpoint, s.Peer, metrics} {
				expectTickets(t, name == "not demanded", endpoint, config)
			}
		})
	}
	t.Run("proxy", func(t *testing.T) {
		member := server.Start(t, server.Options{})
		o := server.Proxy("default="+member.Peer, a.server.Flags("--trusted-ca-file", a.ca.File, "--client-cert-auth")...)
		o.TLS, o.Client = config, server.FreeAddr(t)
		expectTickets(t, false, server.Start(t, o).Endpoint, config)
	})
	t.Run("init", func(t *testing.T) {
		m := managed.Start(t, 1)[0]
		expectTickets(t, false, m.Endpoint, m.Root(t))
		expectTickets(t, false, m.Peer, managed.TLS(t, m.CertificateDir(), "member"))
	})
}

// OpenSSL 1.1.1 and BoringSSL fail at a ticket of over 16 KiB, which a chain of four certificates with
// RSA 4096 once caused. A comment gives these certificates the same size, without the cost of such keys.
func TestLongChainGetsInWithoutATicket(t *testing.T) {
	t.Parallel()
	padding := "\nnsComment=" + strings.Repeat("x", 1300)
	root := certs.Make(t, certs.Odd{Name: "root", Extensions: "basicConstraints=CA:TRUE" + padding})
	issuers := []*certs.Made{root}
	for i := range 2 {
		next := certs.Odd{Name: fmt.Sprint("ca ", i), By: issuers[0], Extensions: "basicConstraints=CA:TRUE" + padding}
		issuers = append([]*certs.Made{certs.Make(t, next)}, issuers...)
	}
	leaf := certs.Make(t, certs.Odd{Name: "app", By: issuers[0], Extensions: "subjectAltName=DNS:app.example" + padding})
	o := server.Secure(t, "--trusted-ca-file", root.Cert, "--client-cert-auth", "--client-cert-allowed-hostname", "app.example")
	o.TLS.Certificates = []tls.Certificate{*leaf.Shown(issuers...)}
	expectTickets(t, false, server.Start(t, o).Endpoint, o.TLS)
}
