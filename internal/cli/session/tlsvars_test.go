package session_test

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"pando/internal/cli/session"
	"pando/internal/network/endpoint"
	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/shell"
)

func TestSessions(t *testing.T) {
	shell.Run(t, []string{"pando", "etcdctl"}, func(set func(name, value string)) {
		ca := certs.NewAuthority(t, "ca")
		set("CA", ca.File)
		set("OTHER_CA", certs.NewAuthority(t, "other").File)
		for _, user := range []string{"ROOT", "ALICE"} {
			pair := ca.Sign(t, certs.Leaf{Name: user})
			set(user+"_CERT", pair.Cert)
			set(user+"_KEY", pair.Key)
		}
		pair := ca.Sign(t, certs.Leaf{Name: "server"})
		mutual := server.FreeAddr(t)
		set("MUTUAL_ADDRESS", mutual)
		set("MUTUAL", server.Start(t, server.Options{
			TLS: ca.Client(pair), Client: mutual,
			Args: pair.Flags("--client-cert-auth", "--trusted-ca-file", ca.File),
		}).Endpoint)
		plain := server.FreeAddr(t)
		server.Start(t, server.Options{Client: plain})
		set("PLAIN", plain)
		set("GATEWAY", startGateway(t, pair))
	})
}

func TestChangedCAIsReadAgain(t *testing.T) {
	old, next := certs.NewAuthority(t, "old"), certs.NewAuthority(t, "next")
	url := startGateway(t, next.Sign(t, certs.Leaf{Name: "server"}))
	t.Setenv("ETCDCTL_CACERT", old.File)
	fallback := session.V3Spelling.Fallback(session.TLSCommand{Endpoints: []string{url}}, func(text string) { t.Error(text) })
	client := endpoint.NewClient(endpoint.Options{TLS: &tls.Config{RootCAs: fallback.Roots}})
	if _, _, err := server.Fetch(client, "GET", url, ""); err == nil {
		t.Error("the next CA is trusted too early")
	}
	certs.Copy(t, old.File, next.File)
	_, _, err := server.Fetch(client, "GET", url, "")
	must.Succeed(t, err)
}

// startGateway accepts clients with and without a certificate. The value of each key is the user.
func startGateway(t *testing.T, pair certs.Pair) string {
	gateway := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user := "guest"
		if shown := r.TLS.PeerCertificates; len(shown) > 0 {
			user = shown[0].Subject.CommonName
		}
		w.Header().Set("X-Etcd-Index", "1")
		fmt.Fprintf(w, `{"action":"get","node":{"key":"/user","value":%q}}`, user)
	}))
	gateway.TLS = &tls.Config{Certificates: []tls.Certificate{pair.TLS}, ClientAuth: tls.RequestClientCert}
	gateway.StartTLS()
	t.Cleanup(gateway.Close)
	return gateway.URL
}
