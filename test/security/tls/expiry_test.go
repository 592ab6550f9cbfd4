package tls

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// awaitStatus waits until `pando status` prints each text, or lacks it if the text begins with "!".
func awaitStatus(t *testing.T, s *server.Server, a *authorities, texts ...string) {
	t.Helper()
	server.Eventually(t, "the expected status", func() error {
		out, _ := server.TryPando(t, a.good.Flags("--ca-file", a.ca.File, "--endpoints", s.Endpoint, "status")...)
		for _, text := range texts {
			text, unwanted := strings.CutPrefix(text, "!")
			if strings.Contains(out, text) == unwanted {
				return fmt.Errorf("%q, unwanted: %t:\n%s", text, unwanted, out)
			}
		}
		return nil
	})
}

func TestNothingExpiresUnannounced(t *testing.T) {
	need.Long(t)
	t.Parallel()
	a := newAuthorities(t)
	old := func(ca *certs.Authority, name string, left time.Duration) certs.Pair {
		return ca.Sign(t, certs.Leaf{Name: name, NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().Add(left)})
	}
	own, trust := old(a.ca, "member", 121*time.Hour), a.ca.Client(a.good)
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), TLS: trust, PeerTLS: true, Args: a.ca.MutualFlags(own)})
	s.AwaitLog(t, "a certificate must be renewed")
	awaitStatus(t, s, a, "The peer certificate of default expires in 5 days", "The server certificate", "!Note", "!A CA certificate")

	outcome(t, s.Endpoint, trusting(a.ca, old(a.other, "stranger", -time.Minute)))
	outcome(t, s.Endpoint, trusting(a.ca, old(a.ca, "confd", time.Hour)))
	awaitStatus(t, s, a, "Note: The certificate of a client of default expires in")
	public, err := server.FetchOK(client(trust), http.MethodGet, s.Endpoint+"/ui/cluster.json", "")
	if err != nil || strings.Contains(public, "confd") {
		t.Errorf("the public overview must name no user: %v\n%s", err, public)
	}
	outcome(t, s.Endpoint, trusting(a.ca, old(a.ca, "patroni", -time.Minute)))
	awaitStatus(t, s, a, "a client of default has expired")
	s.AwaitLog(t, `"name": "patroni", "client": "127.0.0.1"`)
	page, err := server.FetchOK(client(trust), http.MethodGet, s.Endpoint+"/metrics", "")
	must.Succeed(t, err)
	for _, labels := range []string{`"ca",user=""`, `"member",user=""`, `"server",user=""`, `"client",user="confd"`} {
		must.Return(t)(server.ParseMetric(page, "pando_certificate_expiration_timestamp_seconds{certificate="+labels+"}"))
	}

	certs.Copy(t, own.Cert, a.server.Cert)
	certs.Copy(t, own.Key, a.server.Key)
	for _, name := range []string{"confd", "patroni"} {
		outcome(t, s.Endpoint, trusting(a.ca, a.ca.Sign(t, certs.Leaf{Name: name})))
	}
	awaitStatus(t, s, a, "leader", "!certificate of")
}

func TestStatusReportsPortsThatDemandNoCertificate(t *testing.T) {
	t.Parallel()
	a := newAuthorities(t)
	args := a.server.Flags(a.server.PeerFlags("--trusted-ca-file", a.ca.File, "--peer-trusted-ca-file", a.ca.File)...)
	args = append(args, "--client-cert-auth=false", "--peer-client-cert-auth=false")
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), TLS: a.ca.Client(), PeerTLS: true, Args: args})
	awaitStatus(t, s, a, "Add --client-cert-auth", "Add --peer-client-cert-auth", "!No problems")
}

// The restarted server refuses the old certificate, as it would after its expiry.
func TestRunningCommandReadsARenewedCertificate(t *testing.T) {
	t.Parallel()
	a := newAuthorities(t)
	renewed := a.ca.Sign(t, certs.Leaf{Name: "renewed"})
	o := server.Options{Client: server.FreeAddr(t), Peer: server.FreeAddr(t), TLS: a.ca.Client(renewed), Args: a.ca.MutualFlags(a.server)}
	s := server.Start(t, o)
	seen := filepath.Join(t.TempDir(), "seen")
	watch := exec.CommandContext(t.Context(), server.Build(t), a.good.Flags("--ca-file", a.ca.File, "--endpoints", s.Endpoint,
		"exec-watch", "/k", "--", "sh", "-c", `printf %s "$ETCD_WATCH_VALUE" >>"$0"`, seen)...)
	watch.Env = append(os.Environ(), server.PatientClient...)
	must.Succeed(t, watch.Start())
	t.Cleanup(func() { _ = watch.Wait() })
	sees := func(value string) {
		server.Until(t, "the value "+value, func() bool {
			_ = put(client(o.TLS), s.Endpoint, "k", value) // repeated until the command has seen one
			text, _ := os.ReadFile(seen)
			return strings.Contains(string(text), value)
		})
	}
	sees("before")
	certs.Copy(t, a.good.Cert, renewed.Cert)
	certs.Copy(t, a.good.Key, renewed.Key)
	s.Kill()
	o.Dir, o.Args = s.Dir, append(o.Args, "--client-cert-allowed-cn", "renewed")
	s = server.Start(t, o)
	sees("after")
}
