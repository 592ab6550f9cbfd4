package endpoint

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/must"
)

func TestFollowCAs(t *testing.T) {
	old, next := certs.NewAuthority(t, "old"), certs.NewAuthority(t, "next")
	file, cfg := filepath.Join(t.TempDir(), "ca.crt"), &tls.Config{}
	certs.Copy(t, file, old.File)
	must.Succeed(t, FollowCAs(cfg, file))
	c := NewClient(Options{TLS: cfg})
	check := func(ca *certs.Authority, host string, trusted bool) {
		t.Helper()
		s := httptest.NewUnstartedServer(http.NotFoundHandler())
		s.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Sign(t, certs.Leaf{Hosts: []string{host}}).TLS}}
		s.StartTLS()
		defer s.Close()
		_, err := Call(t.Context(), c, http.MethodGet, s.URL, nil)
		if (err == nil) != trusted {
			t.Errorf("want trust: %t; the error is %v", trusted, err)
		}
	}
	check(next, "127.0.0.1", false)
	certs.Write(t, file, nil) // as in the middle of a copy
	check(old, "127.0.0.1", true)
	certs.Copy(t, file, next.File)
	check(next, "127.0.0.1", true)
	check(next, "127.0.0.2", false)
	check(old, "127.0.0.1", false)
}
