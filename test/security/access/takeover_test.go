//go:build long

package access

import (
	"errors"
	"os"
	"os/exec"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func etcd(t *testing.T, o server.Options, args ...string) *rig {
	need.Test(t, need.Program("etcd"))
	o.Binary = "etcd"
	return start(t, o, args...)
}

// again starts a binary on the directory of a server, which it stops. "" is this version.
func (g *rig) again(binary string, args ...string) *rig {
	_ = g.Stop() // etcd ends by the signal
	return start(g.t, server.Options{Binary: binary, Dir: g.Dir, Peer: g.Peer[len("http://"):], TLS: g.tls}, args...)
}

func TestTakeoverKeepsV2Off(t *testing.T) {
	t.Parallel()
	g := etcd(t, server.Options{})
	g.protect("v3")
	for range 2 {
		g = g.again("")
		g.want(404, stranger, "PUT /v2/keys/a value=1")
	}
	g = g.again("etcd").again("", "--enable-v2")
	g.want(200, stranger, "GET /v2/keys/")

	file, restored := t.TempDir()+"/backup", t.TempDir()+"/data"
	g.ok(g.pando("--username", root3, "backup", file))
	server.Pando(t, "restore", file, "--data-dir", restored)
	start(t, server.Options{Dir: restored}).want(404, stranger, "GET /v2/keys/")

	peer := server.FreeAddr(t)
	g.ok(g.pando("--username", root3, "member", "add", "late", "http://"+peer))
	late := start(t, server.Options{Name: "late", Peer: peer, Bootstrap: []string{
		"--initial-cluster-state=existing", "--initial-cluster=default=" + g.Peer + ",late=http://" + peer,
	}})
	late.want(404, stranger, "PUT /v2/keys/a value=1")
}

func TestTakeoverKeepsV2On(t *testing.T) {
	for name, prepare := range map[string]func(*rig) *rig{
		"v2 keys": func(g *rig) *rig {
			g.want(201, stranger, "PUT /v2/keys/_hidden value=1")
			g.protect("v3")
			return g
		},
		"passwords came later": func(g *rig) *rig {
			g = g.again("")
			g.protect("v3")
			return g
		},
		"the release served it": func(g *rig) *rig {
			g.protect("v3")
			return g.again(server.Release(g.t, "1.0.0"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			prepare(etcd(t, server.Options{}, "--enable-v2")).again("").want(201, stranger, "PUT /v2/keys/a value=1")
		})
	}
}

func TestShareThatTheReleaseLeftOpen(t *testing.T) {
	t.Parallel()
	g := shared(t, server.Release(t, "1.0.0"))
	g.protect("v3")
	g.want(200, stranger, "GET /v2/keys/top/s/a")
	g.again("", "--self").closedInV2()
}

func TestTakeoverKeepsDemandingCertificates(t *testing.T) {
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	root := ca.Sign(t, certs.Leaf{Name: "root"})
	flags := append(portFlags(t, ca, ""), portFlags(t, ca, "peer-")...)
	o := server.Options{TLS: ca.Client(root), PeerTLS: true, Peer: server.FreeAddr(t)}
	g := etcd(t, o, flags...)
	g.protect("v3")
	o.Dir = g.Dir
	for range 2 {
		_ = g.Stop()
		g = start(t, o, flags...)
		for _, port := range []string{g.Endpoint, g.Peer} {
			at := &rig{&server.Server{Endpoint: port}, t, g.ctx, g.tls}
			at.want(200, stranger, "GET /version")
			if _, err := at.with(ca.Client()).open(stranger, "GET /version"); err == nil {
				t.Errorf("%s answers without a certificate", port)
			}
		}
		// As in etcd, only --client-cert-auth makes a certificate a login.
		g.denied(g.v3(stranger).Get(g.ctx, "/k"))
		g.want(401, stranger, "GET /v2/snapshot")
	}
}

func TestEtcdctlAsRootOfV2(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("etcdctl"))
	g := start(t, server.Options{}, "--enable-v3")
	g.protect("v2")
	g.etcdctl(root2, "user", "add", root3)
	g.etcdctl(root2, "user", "grant-role", "root", "root")
	g.etcdctl(root2, "auth", "enable")
	g.ok(g.v3(root3).UserList(g.ctx))
}

// A directory that etcd's tools restored has no cluster version yet.
func TestTakeoverOfARestoredSnapshot(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("etcdctl"))
	g, dir := etcd(t, server.Options{}), t.TempDir()
	g.protect("v3")
	g.etcdctl(root3, "snapshot", "save", dir+"/db")
	g.etcdctl(root3, "snapshot", "restore", dir+"/db", "--data-dir", dir+"/data")
	start(t, server.Options{Dir: dir + "/data"}).again("").want(404, stranger, "GET /v2/keys/")
}

// Restoring etcd's snapshot lets in nobody whom a takeover of its directory would keep out.
func TestRestoreKeepsRestrictions(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("etcdctl"))
	g, dir := etcd(t, server.Options{}), t.TempDir()
	g.protect("v3")
	g.etcdctl(root3, "snapshot", "save", dir+"/db")
	server.Pando(t, "restore", dir+"/db", "--data-dir", dir+"/data")
	g = start(t, server.Options{Dir: dir + "/data"})
	g.want(404, stranger, "GET /v2/keys/")
	_ = g.Stop()

	ca := certs.NewAuthority(t, "ca")
	o := server.Options{Dir: g.Dir, TLS: ca.Client(ca.Sign(t, certs.Leaf{Name: "ann"}))}
	g = start(t, o, append(portFlags(t, ca, ""), "--enable-v2")...)
	g.want(200, stranger, "GET /v2/keys/")
	if _, err := g.with(ca.Client()).open(stranger, "GET /version"); err == nil {
		t.Error("the server answers without a certificate")
	}
}

// etcd ends a share, and keeps both copies. Pando goes on guarding them until a root decides.
func TestShareThatEtcdHasEnded(t *testing.T) {
	need.Test(t, need.Program("etcd"))
	for name, flags := range map[string][]string{"in its log": nil, "in its snapshot": {"--snapshot-count=1"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := shared(t, "")
			g.protect("v3")
			g = g.again("etcd", flags...)
			g.ok(g.v3(root3).Put(g.ctx, "/top/s/a", "later"))
			g = g.again("", "--self")
			g.AwaitLog(t, "pando share --end /top/s")
			g.closedInV2()

			file, restored := t.TempDir()+"/backup", t.TempDir()+"/data"
			g.ok(g.pando("--username", root3, "backup", file))
			server.Pando(t, "restore", file, "--data-dir", restored)
			g = start(t, server.Options{Dir: restored})
			g.want(401, stranger, "GET /v2/keys/top/s/a")
			g.want(401, root3, "DELETE /v2/shares/top/s")
			g.want(200, root3, "DELETE /v2/shares/top/s?keep=v3")
			g.want(404, stranger, "GET /v2/keys/top/s/a")
		})
	}
}

func TestTakeoverKeepsComparingAddresses(t *testing.T) {
	ca := certs.NewAuthority(t, "ca")
	flags := append(portFlags(t, ca, "peer-"), "--peer-client-cert-auth")
	admits := func(g *rig, hosts ...string) bool {
		pair := ca.Sign(g.t, certs.Leaf{Name: "peer", Hosts: hosts, NoHosts: hosts == nil})
		answer, err := (&rig{&server.Server{Endpoint: g.Peer}, g.t, g.ctx, ca.Client(pair)}).open(stranger, "GET /version")
		return err == nil && answer.Body.Close() == nil
	}
	const elsewhere = "127.0.0.2"
	o := server.Options{PeerTLS: true, Peer: server.FreeAddr(t)}
	g := etcd(t, o, flags...)
	o.Dir = g.Dir
	for _, program := range []string{"etcd", "the takeover", "a restart"} {
		if admits(g, elsewhere) || !admits(g, elsewhere, "127.0.0.1") || !admits(g, "localhost") || !admits(g) {
			t.Errorf("%s admits other peers than those whose certificate names their address or none", program)
		}
		_ = g.Stop()
		g = start(t, o, flags...)
	}
	_ = g.Stop()
	if !admits(start(t, o, append(flags, "--peer-skip-client-san-verification")...), elsewhere) {
		t.Error("the flag does not end the comparison")
	}

	o.Peer = server.FreeAddr(t)
	o.Dir = ""
	g = etcd(t, o, flags...)
	o.Dir = g.Dir
	for _, o.Binary = range []string{server.Release(t, "1.0.0"), ""} {
		_ = g.Stop()
		if g = start(t, o, flags...); !admits(g, elsewhere) {
			t.Errorf("%q refuses a peer that the release admitted", o.Binary)
		}
	}
}

func TestTakeoverOfV2KeysInV3(t *testing.T) {
	t.Parallel()
	const flag = "--experimental-enable-v2v3"
	need.Test(t, need.Program("etcd"))
	// Such an etcd does not answer /version, by which Start would know that it serves.
	o := server.Options{Binary: "etcd", Client: server.FreeAddr(t), Args: []string{"--enable-v2", flag + "=/v2"}}
	g := &rig{server.Launch(t, o), t, t.Context(), nil}
	server.Eventually(t, "etcd serves", func() error {
		_, err := g.pando("set", "/dir/a", "1")
		return err
	})
	saved := t.TempDir() + "/keys.json"
	text, err := exec.CommandContext(g.ctx, server.Build(t), "--endpoints", g.Endpoint, "--no-sync", "--timeout=1m", "export").Output()
	g.ok(nil, errors.Join(err, os.WriteFile(saved, text, 0o600)))
	_ = g.Stop()
	server.Launch(t, server.Options{Dir: g.Dir, Args: []string{flag + "=/v2"}}).Exits(t, 1, flag, "export")

	g = g.again("")
	g.ok(g.pando("import", saved))
	g.again("", flag+"=/v2").want(200, stranger, "GET /v2/keys/dir/a")
}

// The harness's flag for an http listener overrides the file.
func TestTakeoverThatDropsTheTLSOfAFile(t *testing.T) {
	t.Parallel()
	g := etcd(t, server.Options{})
	_ = g.Stop()
	file := t.TempDir() + "/etcd.yml"
	g.ok(nil, os.WriteFile(file, []byte("listen-client-urls: https://127.0.0.1:0"), 0o600))
	flags := []string{"--config-file", file}
	server.Launch(t, server.Options{Dir: g.Dir, Args: flags}).Exits(t, 1, "without TLS", file)

	// The first release has run etcd's directory, and a new directory, with these settings.
	for _, dir := range []string{g.Dir, ""} {
		start(t, server.Options{Binary: server.Release(t, "1.0.0"), Dir: dir}, flags...).again("", flags...)
	}
}

func (g *rig) etcdctl(login string, words ...string) {
	g.t.Helper()
	server.RealEtcdctl(g.t, "3", append(words, "--endpoints", g.Endpoint, "--user", login)...)
}
