package access

import (
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/server"
)

func TestOpenMetricsPortHidesNamesThatNeedACertificate(t *testing.T) {
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	holder := ca.Client(ca.Sign(t, certs.Leaf{Name: "ann"}))
	for _, c := range []struct {
		scheme, flag string
		shown        bool
	}{
		{"http://", "--client-cert-auth", false},
		{"http://", "--enable-v2", false}, // the CA file alone demands certificates
		{"http://", "--client-cert-auth=false", true},
		{"https://", "--client-cert-auth", true},
	} {
		metrics := c.scheme + server.FreeAddr(t)
		g := start(t, server.Options{TLS: holder}, append(portFlags(t, ca, ""), c.flag, "--listen-metrics-urls", metrics)...)
		g.want(201, stranger, "PUT /v2/keys/session:4711/a value=1")
		page, err := server.FetchOK(server.HTTPClient(holder), "GET", metrics+"/metrics", "")
		g.ok(nil, err)
		if strings.Contains(page, "session:4711") != c.shown {
			t.Errorf("%s with %s: want the key's name shown: %t", metrics, c.flag, c.shown)
		}
	}
}
