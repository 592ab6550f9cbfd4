package join

import (
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/need"
)

func TestPrintedCertificateWithRSA(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m := managed.Start(t, 1)[0]
	fails(t, m, "ecdsa or rsa", "cert", "app", "--out", "-", "--key-type", "dsa")
	pem := []byte(m.Pando(t, "cert", "app", "--out", "-", "--key-type", "RSA", "--allow", "/app/"))
	pair, err := tls.X509KeyPair(pem, pem)
	must.Succeed(t, err)
	if _, ok := pair.PrivateKey.(*rsa.PrivateKey); !ok || !strings.HasSuffix(string(pem), "RSA PRIVATE KEY-----\n") {
		t.Errorf("the key is a %T in\n%s", pair.PrivateKey, pem)
	}
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		c := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}, MaxVersion: version}
		c.RootCAs.AppendCertsFromPEM(pem)
		expect(t, http.StatusOK, managed.HTTP(t, c), http.MethodPost, m.Endpoint+"/v3/kv/put", putV3("/app/x"))
		expect(t, http.StatusUnauthorized, managed.HTTP(t, c), http.MethodPut, m.Endpoint+"/v2/keys/x", "value=1")
	}
}

func TestCertHostsFollowTheFlag(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m := managed.Start(t, 1, "--cert-hosts", "old.example")[0]
	reach := func(status int, hosts ...string) {
		t.Helper()
		for _, host := range hosts {
			c := m.Root(t)
			c.ServerName = host
			if list := expect(t, status, managed.HTTP(t, c), http.MethodGet, m.Endpoint+"/v2/members", ""); status != 0 && strings.Contains(list, host) {
				t.Errorf("%s is advertised: %s", host, list)
			}
			if managed.TLS(t, m.CertificateDir(), "member").Certificates[0].Leaf.VerifyHostname(host) == nil {
				t.Errorf("the peer port's certificate names %s", host)
			}
		}
	}
	reach(http.StatusOK, "old.example")
	must.Succeed(t, m.Stop())
	m.Options.Args = []string{"--cert-hosts", "LB.example.,10.0.0.100,*.pods.example"}
	m.Restart(t)
	m.Await(t)
	reach(http.StatusOK, "lb.example", "10.0.0.100", "a.pods.example")
	reach(0, "old.example")
}
