//go:build long

package access

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

// deployment is a cluster with passwords in both APIs, and a proxy in front of it.
type deployment struct {
	*cluster.Cluster
	t            *testing.T
	tls          *tls.Config // of the clients
	proxy        *server.Server
	proxyOptions server.Options
}

// deploy founds a deployment with the last release. o has the members' TLS settings.
func deploy(t *testing.T, o cluster.Options, proxyFlags []string) *deployment {
	o.Size, o.Direct, o.Insist, o.Binary = 3, true, true, cluster.Binary{Path: server.LastRelease(t)}
	o.Args = append(o.Args, "--enable-v3", "--bcrypt-cost=4", "--self", "--trusted-proxies=127.0.0.1")
	d := &deployment{Cluster: cluster.Start(t, o), t: t, tls: o.TLS}
	d.proxyOptions = server.Proxy(d.InitialCluster(), proxyFlags...)
	d.proxyOptions.Client, d.proxyOptions.Dir, d.proxyOptions.TLS = server.FreeAddr(t), t.TempDir()+"/proxy", o.TLS
	d.startProxy(o.Binary)

	g := d.at(d.Members()[0].Process())
	g.want(201, stranger, "PUT /v2/keys/public/a value=1")
	g.want(201, stranger, "PUT /v2/keys/_self/127.0.0.1/own value=/public")
	g.want(201, stranger, `PUT /v2/auth/roles/guest {"role":"guest","permissions":{"kv":{"read":["/public","/public/*"]}}}`)
	g.protect("both")
	return d
}

func (d *deployment) at(s *server.Server) *rig { return &rig{s, d.t, d.t.Context(), d.tls} }

func (d *deployment) startProxy(b cluster.Binary) {
	d.proxyOptions.Binary = b.Path
	d.proxy = server.Launch(d.t, d.proxyOptions)
}

// roll restarts one process after the other with a binary, and checks all clients after each restart.
func (d *deployment) roll(b cluster.Binary) {
	for _, m := range d.Members() {
		m.Stop()
		m.Become(b)
		m.Start()
		d.admitsEverybody()
	}
	_ = d.proxy.Stop() // the next start needs only the free port
	d.startProxy(b)
	d.admitsEverybody()
}

// admitsEverybody sends each client's requests to the proxy and to every member. A write through a
// member shows that its peers admit that member too.
func (d *deployment) admitsEverybody() {
	d.t.Helper()
	all := []*server.Server{d.proxy}
	for _, m := range d.Members() {
		all = append(all, m.Process())
	}
	for _, s := range all {
		g := d.at(s)
		server.Eventually(d.t, "ann writes through "+s.Endpoint, func() error { // the restart may have caused an election
			_, err := server.FetchOK(server.HTTPClient(d.tls), "PUT", s.Endpoint+"/v2/keys/k?value=1", "",
				"Authorization", server.BasicAuth(ann2))
			return err
		})
		g.want(200, stranger, "GET /v2/keys/public?recursive=true")
		g.want(401, stranger, "GET /v2/keys/k")
		g.want(200, root2, "GET /v2/auth/users")
		g.want(200, stranger, "GET /health", "User-Agent", "Mozilla/5.0 Gecko/20100101")
		g.want(200, stranger, "GET /ui/", "User-Agent", "Mozilla/5.0 Gecko/20100101")
		if own := g.want(200, stranger, "GET /v2/self/own/a"); !strings.Contains(own, `"value":"1"`) {
			d.t.Errorf("/v2/self at %s: %s, want this machine's key", s.Endpoint, own)
		}
		c := g.v3(ann3)
		g.ok(c.Put(server.Context(d.t), "/k", "1"))
		c.Close()
	}
}

func TestUpgradeAndDowngradeLockNobodyOut(t *testing.T) {
	ca := certs.NewAuthority(t, "ca")
	pair := ca.Sign(t, certs.Leaf{Name: "nobody"})
	ofServers := ca.Sign(t, certs.Leaf{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	caAlone := slices.Concat(ofServers.Flags("--trusted-ca-file", ca.File), ofServers.PeerFlags("--peer-trusted-ca-file", ca.File), waived)

	for name, o := range map[string]cluster.Options{
		"without TLS": {},
		// Neither a client nor a member nor the proxy has a certificate for client authentication.
		"with waived certificates":   {TLS: ca.Client(), PeerTLS: true, Args: caAlone},
		"with demanded certificates": {TLS: ca.Client(pair), PeerTLS: true, Args: ca.MutualFlags(pair)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ofProxy := slices.Clone(o.Args)
			if at := slices.Index(ofProxy, "--trusted-ca-file"); slices.Contains(ofProxy, waived[0]) {
				ofProxy = slices.Delete(ofProxy, at, at+2) // the changelog's step for a proxy that stays open
			}
			d := deploy(t, o, ofProxy)
			d.admitsEverybody()
			d.roll(cluster.Binary{})

			emptied := d.Members()[0]
			emptied.Stop()
			emptied.Wipe()
			emptied.Start("--repair")
			d.admitsEverybody()

			d.roll(cluster.Binary{Path: server.LastRelease(t)})
		})
	}
}

func TestDowngradeOfANewClusterKeepsDemandingCertificates(t *testing.T) {
	p, older := newCAPorts(t), server.LastRelease(t)
	g := p.start()
	g.ok(nil, g.Stop())
	p.Binary = older
	p.admitStrangers(p.start().Server, false, false)
}

func TestUpgradeAndDowngradeOpenNoPort(t *testing.T) {
	p, older := newCAPorts(t), cluster.Binary{Path: server.LastRelease(t)}
	c := cluster.Start(t, cluster.Options{Size: 3, TLS: p.TLS, PeerTLS: true, Direct: true, Insist: true, Args: p.flags, Binary: older})
	for _, binary := range []cluster.Binary{{}, older} {
		for _, m := range c.Members() {
			m.Stop()
			m.Become(binary)
			m.Start()
			m.MustPut("/a", m.Name)
			p.admitStrangers(m.Process(), false, false)
		}
	}
}

// The other members of an open cluster keep serving while the upgraded member waits for its flags.
func TestUpgradeOfAnOpenClusterNeedsTheFlags(t *testing.T) {
	p, older := newCAPorts(t), cluster.Binary{Path: server.LastRelease(t)}
	c := cluster.New(t, cluster.Options{Size: 3, TLS: p.TLS, PeerTLS: true, Direct: true, Insist: true, Args: p.flags, Binary: older})
	c.StartAll(waived...)
	first, second := c.Members()[0], c.Members()[1]
	first.Stop()
	first.Become(cluster.Binary{})
	first.Launch()
	first.Process().Exits(t, 1, setClientFlag, setPeerFlag)
	second.MustPut("/a", "1")
	first.Start("--client-cert-auth=true", "--peer-client-cert-auth=false")
	p.admitStrangers(first.Process(), false, true)
}
