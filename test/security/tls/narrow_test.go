package tls

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestNarrowed: of those whom the authority has signed for, only some are let in: who was not revoked, who has the name, who is for
// the host.
func TestNarrowed(t *testing.T) {
	need.Long(t)
	t.Parallel()
	a := newAuthorities(t)
	one, two := a.ca.Sign(t, certs.Leaf{Name: "one", Hosts: []string{"one.example"}}), a.ca.Sign(t, certs.Leaf{Name: "two", Hosts: []string{"two.example", "10.0.0.2"}})
	list := a.ca.Revoke(t, two)
	der := list + ".der"
	block, _ := pem.Decode(must.Read(t, list))
	certs.Write(t, der, block.Bytes)
	for _, c := range []struct {
		flags    []string // behind --client- or --peer-
		one, two string
		hint     string
	}{
		{[]string{"crl-file", list}, "200", "alert", `the certificate \"CN=two\" was revoked`},
		{[]string{"crl-file", der}, "200", "alert", `the certificate \"CN=two\" was revoked`},
		{[]string{"cert-allowed-cn", "one"}, "200", "alert", `its certificate is for \"CN=two\", and --`},
		{[]string{"cert-allowed-cn", "zero, two,"}, "alert", "200", `its certificate is for \"CN=one\"`},
		{[]string{"cert-allowed-hostname", "one.example"}, "200", "alert", `for \"CN=two\", names none of the hosts`},
		{[]string{"cert-allowed-hostname", "zero.example,10.0.0.2"}, "alert", "200", `for \"CN=one\", names none of the hosts`},
		{[]string{"cert-allowed-cn", "one,two", "crl-file", list}, "200", "alert", "was revoked"},
	} {
		for _, port := range []string{"client", "peer"} {
			t.Run(port+" "+strings.Join(c.flags, " "), func(t *testing.T) {
				t.Parallel()
				var flags []string
				for i := 0; i < len(c.flags); i += 2 {
					flags = append(flags, "--"+port+"-"+c.flags[i], c.flags[i+1])
				}
				o := server.Options{Client: server.FreeAddr(t), Peer: server.FreeAddr(t)}
				pair := []string{"--cert-file", a.server.Cert, "--key-file", a.server.Key, "--trusted-ca-file", a.ca.File, "--client-cert-auth"}
				if port == "peer" {
					o.PeerTLS = true
					pair = peerFlags(a.server, "--peer-trusted-ca-file", a.ca.File, "--peer-client-cert-auth")
				} else {
					o.TLS = trusting(a.ca, a.server)
				}
				o.Args = append(pair, flags...)
				s := server.Launch(t, o)
				url := "https://" + o.Client + "/version"
				if port == "peer" {
					url = "https://" + o.Peer + "/members"
				}
				if got := outcome(t, url, trusting(a.ca, one)); got != c.one {
					t.Errorf("one: %s, want %s", got, c.one)
				}
				if got := outcome(t, url, trusting(a.ca, two)); got != c.two {
					t.Errorf("two: %s, want %s", got, c.two)
				}
				s.AwaitLog(t, c.hint)
			})
		}
	}
}

// TestRevokedMember: a running member whose certificate is revoked is out, in both directions, as soon as the others have the
// list; and back when it has another certificate.
func TestRevokedMember(t *testing.T) {
	need.Long(t)
	t.Parallel()
	a := newAuthorities(t)
	pairs, lists := make([]certs.Pair, 3), make([]string, 3)
	empty := a.ca.Revoke(t)
	c := newCluster(t, func(i int) []string {
		pairs[i] = a.ca.Sign(t, certs.Leaf{Name: fmt.Sprintf("m%d", i)})
		lists[i] = t.TempDir() + "/crl.pem"
		certs.Copy(t, lists[i], empty)
		return peerFlags(pairs[i], "--peer-trusted-ca-file", a.ca.File, "--peer-client-cert-auth", "--peer-crl-file", lists[i])
	})
	c.ready(0, 1, 2)
	full := a.ca.Revoke(t, pairs[0])
	for i := 1; i < 3; i++ {
		certs.Copy(t, lists[i], full)
		c.handshakes(i, "a new revocation list of the peer port is in use from now on", trusting(a.ca, pairs[i]))
	}
	c.members[1].AwaitLog(t, "a connection of the peer port was closed")
	c.members[1].AwaitLog(t, "a connection to the peer port was refused", `the certificate \"CN=m0\" was revoked: it is in --peer-crl-file`)
	c.members[1].AwaitLog(t, "cannot connect to a member: the TLS handshake failed")
	c.ready(1, 2)
	server.Until(t, "the revoked member is unhealthy", func() bool { return strings.HasPrefix(c.answer(0, "/health"), "503") })
	fresh := a.ca.Sign(t, certs.Leaf{Name: "fresh"})
	certs.Copy(t, pairs[0].Cert, fresh.Cert)
	certs.Copy(t, pairs[0].Key, fresh.Key)
	c.ready(0)
}

// TestNarrowingErrors: lists that cannot be used end the start.
func TestNarrowingErrors(t *testing.T) {
	t.Parallel()
	a := newAuthorities(t)
	dir := t.TempDir()
	certs.Write(t, dir+"/garbage", []byte("x"))
	for _, c := range []struct{ file, says string }{
		{dir + "/none", "no such file or directory"},
		{dir + "/garbage", "holds neither PEM nor DER"},
		{a.ca.File, "holds no PEM block of a revocation list"},
	} {
		s := server.Launch(t, server.Options{Client: server.FreeAddr(t), TLS: &tls.Config{}, Args: []string{
			"--cert-file", a.server.Cert, "--key-file", a.server.Key, "--trusted-ca-file", a.ca.File, "--client-cert-auth", "--client-crl-file", c.file}})
		if code, says := s.ExitCode(t), "--client-crl-file "+c.file+": "+c.says; code != 1 || !strings.Contains(s.Log(), says) {
			t.Errorf("code %d, want %q in\n%s", code, says, s.Log())
		}
	}
}
