//go:build long

package access

import (
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/server"
)

// A connection remembers its last login, but not beyond a change of that user or of the header.
func TestLoginsOnOneConnection(t *testing.T) {
	ca := certs.NewAuthority(t, "ca")
	own := ca.Sign(t, certs.Leaf{Name: "server"})
	for name, c := range map[string]struct {
		tls   *tls.Config
		flags []string
		major int // of HTTP
	}{
		"plain":  {nil, nil, 1},
		"TLS":    {ca.Client(), own.Flags(), 1},
		"HTTP-2": {ca.Client(), own.Flags(), 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := start(t, server.Options{TLS: c.tls}, c.flags...)
			g.want(200, stranger, "PUT /v2/shares/shared")
			g.want(201, stranger, "PUT /v2/keys/k value=1")
			g.want(201, stranger, "PUT /v2/keys/shared/k value=1")
			g.protect("v2")
			g.want(200, root2, "DELETE /v2/auth/roles/guest")
			g.want(201, root2, `PUT /v2/auth/users/bob {"user":"bob","password":"b2"}`)
			expect := g.onOneConnection(c.major, "/v2/keys/shared/k", "/v2/keys/k")
			for _, change := range [][2]string{
				{`PUT /v2/auth/users/ann {"user":"ann","password":"new"}`, `{"user":"ann","password":"a2"}`},
				{`PUT /v2/auth/users/ann {"user":"ann","revoke":["app"]}`, `{"user":"ann","grant":["app"]}`},
				{`DELETE /v2/auth/users/ann`, `{"user":"ann","password":"a2","roles":["app"]}`},
			} {
				expect(200, ann2)
				g.want(200, root2, change[0])
				expect(401, ann2)
				g.want(200, root2, "PUT /v2/auth/users/ann "+change[1])
			}
			// Ann's wrong password comes last: after it, her logins are checked in full for a while.
			for _, other := range []string{stranger, "bob:b2", "bob:a2", "eve:a2", "ann:a3"} {
				expect(200, ann2)
				expect(401, other)
			}
			expect(200, ann2)
		})
	}
}

// onOneConnection opens a connection with a version of HTTP. The function that it returns reads and
// writes each path there, and checks the status.
func (g *rig) onOneConnection(major int, paths ...string) func(status int, login string) {
	scheme, address, _ := strings.Cut(g.Endpoint, "://")
	transport := &http.Transport{TLSClientConfig: g.tls.Clone(), ForceAttemptHTTP2: major == 2}
	conn, err := transport.NewClientConn(g.ctx, scheme, address)
	g.ok(nil, err)
	g.t.Cleanup(func() { conn.Close() })
	return func(status int, login string) {
		g.t.Helper()
		for _, path := range paths {
			for _, method := range []string{"GET", "PUT"} {
				r, err := http.NewRequestWithContext(g.ctx, method, g.Endpoint+path, nil)
				g.ok(nil, err)
				if name, password, ok := strings.Cut(login, ":"); ok {
					r.SetBasicAuth(name, password)
				}
				answer, err := conn.RoundTrip(r)
				g.ok(nil, err)
				body, err := io.ReadAll(answer.Body)
				if answer.Body.Close(); err != nil || answer.StatusCode != status || answer.ProtoMajor != major {
					g.t.Fatalf("%q: %s %s: %s %d %s, %v; want %d", login, method, path, answer.Proto, answer.StatusCode, body, err, status)
				}
			}
		}
	}
}
