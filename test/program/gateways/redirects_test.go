//go:build long

package gateways

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/clitest"
	"pando/test/harness/server"
)

// redirecting returns the URL of a gateway that redirects every request. It drops the query, as
// nginx does with `return 301 https://$host$uri`.
func redirecting(t *testing.T, status int, to string) string {
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, to+r.URL.EscapedPath(), status)
	}))
	t.Cleanup(gateway.Close)
	return gateway.URL
}

func TestBehindARedirectToHTTPS(t *testing.T) {
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	s := server.Start(t, server.Options{TLS: ca.Client(), Args: ca.Sign(t, certs.Leaf{Name: "server"}).Flags("--bcrypt-cost=4")})
	flags := "--no-sync -u root:pw --ca-file " + ca.File + " "
	clitest.Run(t, s, flags+"user add root:pw", flags+"auth enable", flags+"role remove guest")
	for _, redirect := range []int{301, 302, 307, 308} {
		t.Run(fmt.Sprint(redirect), func(t *testing.T) {
			gateway := redirecting(t, redirect, s.Endpoint)
			clitest.Run(t, s, flags+"set /d/k old")
			for _, step := range []struct {
				line   string
				status int
				says   string
			}{
				{"set /d/k new", 0, "new"},
				{"mk /d/k other", 4, "already exists"},
				{"set --swap-with-value old /d/k other", 4, "Compare failed"},
				{"mv --atomic /d/k /d/moved", 0, ""},
				{"get -r /", 0, "/d/moved\tnew"},
				{"rm -r /d", 0, ""},
				{"ls /d", 4, "not found"},
				{"lock --ttl 1h l -- echo held", 0, "held"},
				{"user add ann:hers", 0, "created"},
				{"user remove ann", 0, "removed"},
				{"user get ann", 1, "not exist"},
			} {
				clitest.Says(t, step.status, clitest.At(gateway, flags+step.line), step.says)
			}
		})
	}
}

// The other server says yes to everything, as a login page does.
func TestRedirectToAnotherServer(t *testing.T) {
	t.Parallel()
	var leaked atomic.Bool
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if strings.Contains(string(body), "secret") || r.Header.Get("Authorization") != "" {
			leaked.Store(true)
		}
	}))
	defer other.Close()
	s := server.Start(t, server.Options{})
	for _, redirect := range []int{302, 307} {
		const flags = "--no-sync -u root:secret "
		sameRoute, login := redirecting(t, redirect, other.URL), redirecting(t, redirect, other.URL+"/login?from=")
		clitest.Says(t, 1, clitest.At(sameRoute, flags+"user add ann:secret"), "no password is sent")
		clitest.Says(t, 1, clitest.At(login, flags+"auth disable"), "cannot follow the redirect")
		clitest.Says(t, 4, clitest.At(login, flags+"elect --ttl 1h /k me -- true"), "cannot follow the redirect")
		clitest.Says(t, 2, clitest.At(s.Endpoint, flags+"export --to-etcd3 "+sameRoute), "Error")
	}
	if leaked.Load() {
		t.Error("the other server has got a password")
	}
}
