package tls

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/certs"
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
		health := exec.Command(server.Build(t), "health", "--auto-tls", "--data-dir", o.Dir,
			"--listen-client-urls", s.Endpoint, "--advertise-client-urls", s.Endpoint)
		if out, err := health.CombinedOutput(); err != nil {
			t.Errorf("%s: pando health: %v %s", c.name, err, out)
		}
		if err := s.Stop(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestMadeUpByEtcd: the certificates that etcd 3.4 has made up stay.
func TestMadeUpByEtcd(t *testing.T) {
	need.Long(t)
	t.Parallel()
	need.Test(t, need.Program("etcd"))
	dir, client, peer := t.TempDir()+"/data", server.FreeAddr(t), server.FreeAddr(t)
	etcd := exec.Command("etcd", "--data-dir", dir, "--enable-v2", "--auto-tls", "--peer-auto-tls",
		"--listen-client-urls", "https://"+client, "--advertise-client-urls", "https://"+client,
		"--listen-peer-urls", "https://"+peer, "--initial-advertise-peer-urls", "https://"+peer, "--initial-cluster", "default=https://"+peer)
	if err := etcd.Start(); err != nil {
		t.Fatal(err)
	}
	server.Eventually(t, "a write to etcd", func() error { return put(insecure(), "https://"+client, "k", "v") })
	if err := etcd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = etcd.Wait()
	before := must.Read(t, dir+"/fixtures/client/cert.pem")
	s := server.Start(t, server.Options{Dir: dir, Client: client, Peer: peer, PeerTLS: true, TLS: blind(), Args: []string{"--auto-tls", "--peer-auto-tls"}})
	if !bytes.Equal(before, must.Read(t, dir+"/fixtures/client/cert.pem")) {
		t.Error("the certificate is another one")
	}
	resp, err := insecure().Get(s.Endpoint + "/v2/keys/k")
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Errorf("%v %v", resp, err)
	}
}

func insecure() *http.Client { return client(blind()) }

// TestMembersMakeUp: members with --peer-auto-tls find each other.
func TestMembersMakeUp(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := newCluster(t, func(int) []string { return []string{"--peer-auto-tls", "--self-signed-cert-validity", "3"} })
	c.ready(0, 1, 2)
	for i := range 3 {
		if err := put(client(nil), c.members[i].Endpoint, "k", fmt.Sprint(i)); err != nil {
			t.Errorf("m%d: %v", i, err)
		}
	}
	c.restart(1)
	c.ready(1)
}
