package access

import (
	"crypto/x509"
	"fmt"
	"slices"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// caPorts starts servers whose two ports have a CA, and no flag that demands certificates.
type caPorts struct {
	t     *testing.T
	ca    *certs.Authority
	flags []string
	server.Options
}

func newCAPorts(t *testing.T) *caPorts {
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	return &caPorts{t, ca, slices.Concat(portFlags(t, ca, ""), portFlags(t, ca, "peer-")), server.Options{
		TLS: ca.Client(ca.Sign(t, certs.Leaf{Name: "ann"})), PeerTLS: true, Peer: server.FreeAddr(t), Dir: t.TempDir() + "/data",
	}}
}

func (p *caPorts) start(args ...string) *rig {
	p.t.Helper()
	return start(p.t, p.Options, slices.Concat(p.flags, args)...)
}

// admitStrangers checks whether a server's ports serve a client without a certificate. Both ports
// have to serve a client with a certificate.
func (p *caPorts) admitStrangers(s *server.Server, onClientPort, onPeerPort bool) {
	p.t.Helper()
	for port, want := range map[string]bool{s.Endpoint: onClientPort, s.Peer: onPeerPort} {
		if _, err := server.FetchOK(server.HTTPClient(p.TLS), "GET", port+"/version", ""); err != nil {
			p.t.Errorf("%s refuses a client with a certificate: %v", port, err)
		}
		if _, err := server.FetchOK(server.HTTPClient(p.ca.Client()), "GET", port+"/version", ""); (err == nil) != want {
			p.t.Errorf("%s without a certificate: %v; want admitted: %t", port, err, want)
		}
	}
}

func TestNewClusterDemandsCertificates(t *testing.T) {
	p := newCAPorts(t)
	g := p.start("--enable-v3")
	p.admitStrangers(g.Server, false, false)
	g.AwaitLog(t, "because of this server's --trusted-ca-file")
	server.Pando(t, slices.Concat([]string{"health", "--listen-client-urls", g.Endpoint}, p.flags)...)

	// The flag opens a port at any time, because a missing certificate may show only after the first start.
	g.ok(nil, g.Stop())
	g = p.start("--peer-client-cert-auth=false")
	p.admitStrangers(g.Server, false, true)
	g.ok(nil, g.Stop())
	p.admitStrangers(p.start().Server, false, false)
}

func TestNewClusterThatWaivesCertificates(t *testing.T) {
	p := newCAPorts(t)
	g := p.start("--client-cert-auth=false")
	p.admitStrangers(g.Server, true, false)
	g.ok(nil, g.Stop())
	p.admitStrangers(p.start().Server, true, false)
}

func TestRestoreOfAnOpenClusterStaysOpen(t *testing.T) {
	for api, write := range map[string]func(*rig){
		"v2": func(g *rig) { g.want(201, stranger, "PUT /v2/keys/a value=1") },
		"v3": func(g *rig) { g.ok(g.v3(stranger).Put(g.ctx, "a", "1")) },
	} {
		t.Run(api, func(t *testing.T) {
			p, file := newCAPorts(t), t.TempDir()+"/backup"
			g := start(t, server.Options{})
			write(g)
			g.ok(g.pando("backup", file))
			server.Pando(t, "restore", file, "--data-dir", p.Dir)
			p.admitStrangers(p.start().Server, true, true)
		})
	}
}

// A member with an empty directory follows its cluster, whether it is new or has lost its disk.
func TestLaterMembersFollowTheirCluster(t *testing.T) {
	need.Long(t)
	for _, open := range []bool{false, true} {
		t.Run(fmt.Sprint("open=", open), func(t *testing.T) {
			p := newCAPorts(t)
			c := cluster.New(t, cluster.Options{Size: 3, TLS: p.TLS, PeerTLS: true, Direct: true, Insist: true, Args: p.flags})
			if open {
				c.StartAll("--client-cert-auth=false", "--peer-client-cert-auth=false")
			} else {
				c.StartAll()
			}
			first, emptied := c.Members()[0], c.Members()[1]
			emptied.Stop()
			emptied.Wipe()
			emptied.Start("--repair")
			joiner := c.Add(first)
			joiner.Start()
			for _, m := range c.Members() {
				p.admitStrangers(m.Process(), open, open)
			}
		})
	}
}

// Members whose certificates lack clientAuth cannot stay connected, until they get the flag.
func TestNewClusterWithCertificatesForServersOnly(t *testing.T) {
	need.Long(t)
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	pair := ca.Sign(t, certs.Leaf{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	c := cluster.New(t, cluster.Options{Size: 2, PeerTLS: true, Direct: true, Args: pair.PeerFlags("--peer-trusted-ca-file", ca.File)})
	c.LaunchAll()
	c.Members()[0].AwaitLog("lacks clientAuth", "a connection of the peer port was closed")
	c.KillAll()
	c.StartAll("--peer-client-cert-auth=false")
	c.Members()[0].MustPut("/a", "1")
}
