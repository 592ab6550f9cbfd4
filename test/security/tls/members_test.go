package tls

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// launch starts three members with https between them, each with flags of its own.
func launch(t *testing.T, flags func(i int) []string) (*cluster.Cluster, []*cluster.Member) {
	t.Helper()
	c := cluster.New(t, cluster.Options{Size: 3, PeerTLS: true, Direct: true, Insist: true})
	for i, m := range c.Members() {
		m.Args = flags(i)
		m.Launch()
	}
	return c, c.Members()
}

// start is launch for members that all come to serve.
func start(t *testing.T, flags func(i int) []string) (*cluster.Cluster, []*cluster.Member) {
	t.Helper()
	c, all := launch(t, flags)
	c.AwaitReady(all...)
	return c, all
}

func expectUnhealthy(t *testing.T, m *cluster.Member) {
	t.Helper()
	if got := outcome(t, m.Endpoint+"/health", nil); got != "503" {
		t.Errorf("%v: /health says %s", m, got)
	}
}

// TestPeerPort is the table of the peer port: docs/dev/spec/server.md, section 7. Where a member is shut out, its
// log and those of the others say why.
func TestPeerPort(t *testing.T) {
	need.Long(t)
	t.Parallel()
	a := newAuthorities(t)
	nobody, stranger := trusting(a.ca), trusting(a.ca, a.stranger)

	t.Run("waived", func(t *testing.T) {
		t.Parallel()
		_, all := start(t, func(int) []string {
			return a.server.PeerFlags("--peer-trusted-ca-file", a.ca.File, "--peer-client-cert-auth=false")
		})
		if got := outcome(t, all[0].PeerURL+"/members", nobody); got != "200" {
			t.Errorf("/members without a certificate: %s", got)
		}
	})
	t.Run("the system's CAs", func(t *testing.T) {
		t.Parallel()
		_, all := launch(t, func(int) []string { return a.server.PeerFlags() })
		for _, m := range all {
			m.AwaitLog("which is not among the system's CAs")
			expectUnhealthy(t, m)
		}
	})
	t.Run("demanded", func(t *testing.T) {
		t.Parallel()
		_, all := start(t, func(int) []string {
			return a.server.PeerFlags("--peer-trusted-ca-file", a.ca.File, "--peer-client-cert-auth")
		})
		for who, config := range map[string]*tls.Config{"nobody": nobody, "stranger": stranger} {
			if got := outcome(t, all[0].PeerURL+"/members", config); got != "alert" {
				t.Errorf("/members as %s: %s", who, got)
			}
		}
		all[0].AwaitLog("didn't provide a certificate", "it needs --peer-cert-file", `"certificate": "CN=stranger"`)
		if got := outcome(t, all[0].PeerURL+"/members", trusting(a.ca, a.good)); got != "200" {
			t.Errorf("/members with a good certificate: %s", got)
		}
		if got := outcome(t, strings.Replace(all[0].PeerURL, "https", "http", 1)+"/members", nil); got != "https only" {
			t.Errorf("/members in plain http: %s", got)
		}
		all[0].AwaitLog("compare http and https in the peer URLs")
	})
	t.Run("old flag", func(t *testing.T) {
		t.Parallel()
		_, all := start(t, func(int) []string { return a.server.PeerFlags("--peer-ca-file", a.ca.File) })
		if got := outcome(t, all[0].PeerURL+"/members", nobody); got != "alert" {
			t.Errorf("/members as nobody: %s", got)
		}
	})
}

// TestPeerCertificates: the rows of the table whose certificates are wrong.
func TestPeerCertificates(t *testing.T) {
	need.Long(t)
	t.Parallel()
	a := newAuthorities(t)
	mutual := func(p certs.Pair) []string {
		return p.PeerFlags("--peer-trusted-ca-file", a.ca.File, "--peer-client-cert-auth")
	}
	// bad starts a cluster whose member 0 has another certificate than the others.
	bad := func(t *testing.T, p certs.Pair) (*cluster.Cluster, []*cluster.Member) {
		return launch(t, func(i int) []string {
			if i == 0 {
				return mutual(p)
			}
			return mutual(a.server)
		})
	}
	t.Run("for servers only", func(t *testing.T) {
		t.Parallel()
		_, all := launch(t, func(int) []string { return mutual(a.serverish) })
		for _, m := range all {
			m.AwaitLog("is not for clients: its extended key usage lacks clientAuth",
				"has to have both serverAuth and clientAuth", "it does not accept this member's certificate")
			expectUnhealthy(t, m)
		}
	})
	t.Run("one for each end", func(t *testing.T) {
		t.Parallel()
		_, all := start(t, func(int) []string {
			return append(mutual(a.serverish), "--peer-client-cert-file", a.good.Cert, "--peer-client-key-file", a.good.Key)
		})
		if log := all[0].Log(); strings.Contains(log, "is not for clients") {
			t.Errorf("a warning for nothing:\n%s", log)
		}
	})
	t.Run("without its address", func(t *testing.T) {
		t.Parallel()
		c, all := bad(t, a.ca.Sign(t, certs.Leaf{Name: "nameless", NoHosts: true}))
		c.AwaitReady(all...) // it still works in one direction
		all[0].AwaitLog("does not name the host that others are told to connect to")
		all[1].AwaitLog("doesn't contain any IP SANs", "has to name 127.0.0.1 in subjectAltName")
	})
	t.Run("of another authority", func(t *testing.T) {
		t.Parallel()
		c, all := bad(t, a.stranger)
		c.AwaitReady(all[1:]...)
		all[0].AwaitLog("is refused by members that have the same --peer-trusted-ca-file", "it does not accept this member's certificate")
		all[1].AwaitLog("which is not in this member's --peer-trusted-ca-file", "CN=stranger")
		expectUnhealthy(t, all[0])
	})
	t.Run("expired", func(t *testing.T) {
		t.Parallel()
		past := a.server.TLS.Leaf.NotBefore
		c, all := bad(t, a.ca.Sign(t, certs.Leaf{Name: "old", NotBefore: past.AddDate(0, -1, 0), NotAfter: past}))
		c.AwaitReady(all[1:]...)
		all[0].AwaitLog("has expired: renew it")
		all[1].AwaitLog("renew its certificate, or set the clocks")
	})
}

// TestJoin: a member that joins asks with its certificate, and gets a snapshot over TLS.
func TestJoin(t *testing.T) {
	need.Long(t)
	t.Parallel()
	a := newAuthorities(t)
	flags := a.server.PeerFlags("--peer-trusted-ca-file", a.ca.File, "--peer-client-cert-auth")
	c, all := start(t, func(int) []string { return append(flags, "--snapshot-count", "20") })
	for i := range 100 {
		all[0].MustPut("/k", fmt.Sprint(i))
	}
	for _, m := range all { // whose log then begins behind a snapshot
		m.Stop()
		m.Start()
	}
	m := c.Add(all[0])
	m.Start(flags...)
	if got := m.Value("/k"); got != "99" {
		t.Errorf("the new member has %q", got)
	}
	m.AwaitLog("installed a snapshot")

	// Without its certificate it is told what is missing.
	m.Kill()
	m.Wipe()
	m.Launch("--peer-trusted-ca-file", a.ca.File, "--listen-peer-urls", "http://"+server.FreeAddr(t))
	m.Process().Exits(t, 1, "cannot fetch cluster info from peer urls", "certificate required")
}
