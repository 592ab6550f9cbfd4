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
				pair := a.server.Flags("--trusted-ca-file", a.ca.File, "--client-cert-auth")
				if port == "peer" {
					o.PeerTLS = true
					pair = a.server.PeerFlags("--peer-trusted-ca-file", a.ca.File, "--peer-client-cert-auth")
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
	c, all := start(t, func(i int) []string {
		pairs[i] = a.ca.Sign(t, certs.Leaf{Name: fmt.Sprintf("m%d", i)})
		lists[i] = t.TempDir() + "/crl.pem"
		certs.Copy(t, lists[i], empty)
		return pairs[i].PeerFlags("--peer-trusted-ca-file", a.ca.File, "--peer-client-cert-auth", "--peer-crl-file", lists[i])
	})
	full := a.ca.Revoke(t, pairs[0])
	for i := 1; i < 3; i++ {
		certs.Copy(t, lists[i], full)
		handshakes(t, all[i].Process(), all[i].PeerAddress(), "a new revocation list of the peer port is in use from now on", trusting(a.ca, pairs[i]))
	}
	all[1].AwaitLog("a connection of the peer port was closed")
	all[1].AwaitLog("a connection to the peer port was refused", `the certificate \"CN=m0\" was revoked: it is in --peer-crl-file`)
	all[1].AwaitLog("cannot connect to a member: the TLS handshake failed")
	c.AwaitReady(all[1:]...)
	server.AwaitAnswer(t, all[0].Endpoint+"/health", 503, "")
	fresh := a.ca.Sign(t, certs.Leaf{Name: "fresh"})
	certs.Copy(t, pairs[0].Cert, fresh.Cert)
	certs.Copy(t, pairs[0].Key, fresh.Key)
	c.AwaitReady(all[0])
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
		s := server.Launch(t, server.Options{Client: server.FreeAddr(t), TLS: &tls.Config{},
			Args: a.server.Flags("--trusted-ca-file", a.ca.File, "--client-cert-auth", "--client-crl-file", c.file)})
		s.Exits(t, 1, "--client-crl-file "+c.file+": "+c.says)
	}
}
