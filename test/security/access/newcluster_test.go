package access

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/cluster"
	"pando/test/harness/fixtures"
	"pando/test/harness/must"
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

// exits starts a server that has to exit by itself, and to give this advice.
func (p *caPorts) exits(advice string, args ...string) {
	p.t.Helper()
	o := p.Options
	o.Args = slices.Concat(p.flags, args)
	server.Launch(p.t, o).Exits(p.t, 1, advice)
}

// The flags that open both ports, and the advice of a member whose flags contradict its cluster.
var waived = []string{"--client-cert-auth=false", "--peer-client-cert-auth=false"}

const (
	setClientFlag, setPeerFlag   = "Set --client-cert-auth=true", "Set --peer-client-cert-auth=true"
	omitClientFlag, omitPeerFlag = "Omit --client-cert-auth", "Omit --peer-client-cert-auth"
)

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
	p.exits(setClientFlag)
	p.admitStrangers(p.start("--client-cert-auth").Server, false, false)
}

func TestDroppedFlagOpensNoPort(t *testing.T) {
	p := newCAPorts(t)
	g := p.start("--client-cert-auth", "--peer-client-cert-auth")
	g.ok(nil, g.Stop())
	p.exits(setClientFlag, "--peer-client-cert-auth")
	p.exits(setPeerFlag, "--client-cert-auth")
}

func TestProxyWithACAFileDemandsCertificates(t *testing.T) {
	p := newCAPorts(t)
	g := p.start()
	g.want(201, stranger, "PUT /v2/keys/a value=1")
	at := slices.Index(p.flags, "--trusted-ca-file")
	for name, c := range map[string]struct {
		flags       []string
		open, warns bool
	}{
		"a CA file":              {flags: p.flags},
		"etcd's sample settings": {flags: slices.Concat(p.flags, waived), warns: true},
		"no CA file":             {flags: slices.Concat(p.flags[:at], p.flags[at+2:], waived), open: true},
	} {
		o := server.Proxy("default="+g.Peer, c.flags...)
		o.Client, o.TLS = server.FreeAddr(t), p.TLS
		proxy := server.Launch(t, o)
		key := proxy.Endpoint + "/v2/keys/a"
		server.Eventually(t, "the proxy serves a client with a certificate", func() error {
			_, err := server.FetchOK(server.HTTPClient(p.TLS), "GET", key, "")
			return err
		})
		if _, err := server.FetchOK(server.HTTPClient(p.ca.Client()), "GET", key, ""); (err == nil) != c.open {
			t.Errorf("with %s, a client without a certificate gets %v; want admitted: %t", name, err, c.open)
		}
		if c.warns {
			proxy.AwaitLog(t, "a proxy ignores --client-cert-auth=false")
		}
	}
	plain := server.Start(t, server.Proxy("default="+g.Peer, slices.Concat(p.flags, waived)...))
	server.AwaitAnswer(t, plain.Endpoint+"/version", 200, "etcdserver")
}

// A restored cluster is new, so it begins closed, whatever its backup has.
func TestRestoredClusterDemandsCertificates(t *testing.T) {
	need.Long(t)
	for name, save := range map[string]func(g *rig, file string){
		"a backup": func(g *rig, file string) {
			g.want(201, stranger, "PUT /v2/keys/a value=1")
			g.ok(g.pando("backup", file))
		},
		"a v3 snapshot": func(g *rig, file string) {
			g.ok(g.v3(stranger).Put(g.ctx, "a", "1"))
			must.Output(g.t, server.Etcdctl(g.t, "--endpoints", g.Endpoint, "snapshot", "save", file))
		},
	} {
		t.Run(name, func(t *testing.T) {
			p, file := newCAPorts(t), t.TempDir()+"/backup"
			save(start(t, server.Options{}), file)
			server.Pando(t, "restore", file, "--data-dir", p.Dir)
			for range 2 {
				g := p.start()
				p.admitStrangers(g.Server, false, false)
				g.ok(nil, g.Stop())
			}
			p.admitStrangers(p.start(waived...).Server, true, true)
		})
	}
}

func TestTakeoverWithCAFilesAlone(t *testing.T) {
	need.Long(t)
	for version, closed := range map[string]bool{"2.3.8": false, "3.2.21": false, "3.3.15": false, "3.4.23": true, "3.5.33": true} {
		t.Run(version, func(t *testing.T) {
			p := newCAPorts(t)
			if version == "2.3.8" {
				p.Dir = fixtures.Unpack(t, fixtures.Etcd238) + "/snap"
			} else {
				p.Dir = fixtures.Unpack(t, "etcd-"+version+"-both.tar.gz") + "/data"
			}
			if !closed {
				p.exits(setClientFlag)
				p.exits(setPeerFlag, "--client-cert-auth=false")
				p.admitStrangers(p.start(waived...).Server, true, true)
				return
			}
			for range 2 { // etcd's sample settings, at the takeover and when the log has the record
				g := p.start(waived...)
				p.admitStrangers(g.Server, false, false)
				g.AwaitLog(t, omitClientFlag, omitPeerFlag)
				server.Pando(t, slices.Concat([]string{"health", "--listen-client-urls", g.Endpoint}, p.flags, waived)...)
				g.ok(nil, g.Stop())
			}
			p.admitStrangers(p.start().Server, false, false)
		})
	}
}

// The first start of a restored cluster must not turn etcd's demand into one that a flag can waive.
func TestRestoredSnapshotOfEtcdKeepsItsDemand(t *testing.T) {
	need.Long(t)
	p := newCAPorts(t)
	server.Pando(t, "restore", fixtures.Unpack(t, fixtures.Etcd35Both)+"/data/member/snap/db", "--skip-hash-check", "--data-dir", p.Dir)
	g := p.start()
	g.ok(nil, g.Stop())
	p.admitStrangers(p.start(waived...).Server, false, false)
}

// A member with an empty directory has to agree with its cluster, whether it is new or has lost its disk.
func TestLaterMembersFollowTheirCluster(t *testing.T) {
	need.Long(t)
	for _, open := range []bool{false, true} {
		t.Run(fmt.Sprint("open=", open), func(t *testing.T) {
			p := newCAPorts(t)
			c := cluster.New(t, cluster.Options{Size: 3, TLS: p.TLS, PeerTLS: true, Direct: true, Insist: true, Args: p.flags})
			var flags []string
			if open {
				flags = waived
			}
			c.StartAll(flags...)
			first, emptied := c.Members()[0], c.Members()[1]
			emptied.Stop()
			emptied.Wipe()
			emptied.Start(slices.Concat(flags, []string{"--repair"})...)
			joiner := c.Add(first)
			if open {
				joiner.Launch()
				joiner.Process().Exits(t, 1, setClientFlag, setPeerFlag)
			}
			joiner.Start(flags...)
			for _, m := range c.Members() {
				p.admitStrangers(m.Process(), open, open)
				if strings.Contains(m.Log(), "not signed by a trusted CA") {
					t.Errorf("%s blames a peer's certificate", m.Name)
				}
			}
		})
	}
}

// Members whose certificates lack clientAuth cannot connect, until they get the flag.
func TestNewClusterWithCertificatesForServersOnly(t *testing.T) {
	need.Long(t)
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	pair := ca.Sign(t, certs.Leaf{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	c := cluster.New(t, cluster.Options{Size: 2, PeerTLS: true, Direct: true, Args: pair.PeerFlags("--peer-trusted-ca-file", ca.File)})
	c.LaunchAll()
	c.Members()[0].AwaitLog("lacks clientAuth", "the TLS handshake failed")
	c.KillAll()
	c.StartAll("--peer-client-cert-auth=false")
	c.Members()[0].MustPut("/a", "1")
}
