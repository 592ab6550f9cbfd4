package tls

import (
	"bytes"
	"crypto/tls"
	"os"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// blind accepts any certificate.
func blind() *tls.Config { return &tls.Config{InsecureSkipVerify: true} }

// TestMadeUp: --auto-tls keeps its certificate below the data directory, where etcd 3 has it too, replaces one that has expired or
// does not fit, and says what it is worth.
func TestMadeUp(t *testing.T) {
	need.Long(t)
	t.Parallel()
	need.Test(t, need.Program("curl"))
	a := newAuthorities(t)
	o := server.Options{Client: server.FreeAddr(t), TLS: blind(), Dir: t.TempDir() + "/data", Args: []string{"--auto-tls"}}
	cert, key := o.Dir+"/fixtures/client/cert.pem", o.Dir+"/fixtures/client/key.pem"
	var before []byte
	past := a.server.TLS.Leaf.NotBefore
	for _, c := range []struct {
		name  string
		do    func()
		same  bool
		first bool
	}{
		{"first start", func() {}, false, true},
		{"again", func() {}, true, false},
		{"without the key", func() { os.Remove(key) }, false, false},
		{"with another key", func() { certs.Copy(t, key, a.good.Key) }, false, false},
		{"expired", func() {
			old := a.ca.Sign(t, certs.Leaf{NotBefore: past.AddDate(-1, 0, 0), NotAfter: past})
			certs.Copy(t, cert, old.Cert)
			certs.Copy(t, key, old.Key)
		}, false, false},
	} {
		c.do()
		if !c.first {
			before = must.Read(t, cert)
		}
		s := server.Start(t, o)
		if now := must.Read(t, cert); bytes.Equal(now, before) != c.same {
			t.Errorf("%s: the same certificate: %v", c.name, !c.same)
		}
		s.AwaitLog(t, "nobody is authenticated by it", `"sha256": "`, cert)
		if info, err := os.Stat(key); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: the key: %v, %v", c.name, info, err)
		}
		// Who copies the certificate can hold the server to it.
		if out, err := exec.Command("curl", "-sS", "--cacert", cert, s.Endpoint+"/version").CombinedOutput(); err != nil || !strings.Contains(string(out), `"etcdserver":"`) {
			t.Errorf("%s: curl: %v %s", c.name, err, out)
		}
		if strings.Contains(s.Log(), "does not belong") {
			t.Errorf("%s: its own directory is taken for somebody else's:\n%s", c.name, s.Log())
		}
		server.Pando(t, "health", "--auto-tls", "--data-dir", o.Dir,
			"--listen-client-urls", s.Endpoint, "--advertise-client-urls", s.Endpoint)
		must.Succeed(t, s.Stop())
	}
}

// TestMadeUpByEtcd: the certificates that etcd 3.4 has made up stay.
func TestMadeUpByEtcd(t *testing.T) {
	need.Long(t)
	t.Parallel()
	need.Test(t, need.Program("etcd"))
	m := cluster.Start(t, cluster.Options{
		Size: 1, Binary: cluster.At(t, "etcd"), TLS: blind(), PeerTLS: true, Args: []string{"--auto-tls", "--peer-auto-tls"},
	}).Members()[0]
	m.MustPut("/k", "v")
	m.Stop()
	before := must.Read(t, m.Dir+"/fixtures/client/cert.pem")
	m.Become(cluster.Binary{})
	m.Start()
	if !bytes.Equal(before, must.Read(t, m.Dir+"/fixtures/client/cert.pem")) {
		t.Error("the certificate is another one")
	}
	must.Return(t)(m.Get("/k"))
}

// TestMembersMakeUp: members with --peer-auto-tls find each other.
func TestMembersMakeUp(t *testing.T) {
	need.Long(t)
	t.Parallel()
	_, all := start(t, func(int) []string { return []string{"--peer-auto-tls", "--self-signed-cert-validity", "3"} })
	for _, m := range all {
		m.MustPut("/k", m.Name)
	}
	all[1].Stop()
	all[1].Start()
}
