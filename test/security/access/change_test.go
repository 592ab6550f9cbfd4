package access

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/certs"
	"pando/test/harness/server"
)

// Writers keep going while guest loses its rights. No write of a stranger has a later index than
// that change, and each write of a user is carried out once.
func TestWritesBesideAChangeOfTheRules(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{})
	g.protect("v2")
	const users, writes = 4, 30
	var begun, all sync.WaitGroup
	for range 12 {
		begun.Add(1)
		all.Go(func() {
			started := sync.OnceFunc(begun.Done)
			defer started()
			for status := 201; status == 201; started() {
				answer, err := g.open(stranger, "POST /v2/keys/strangers value=1")
				if err != nil {
					t.Error(err)
					return
				}
				status = answer.StatusCode
				answer.Body.Close()
			}
		})
	}
	for range users {
		all.Go(func() {
			for range writes {
				g.want(201, ann2, "POST /v2/keys/users value=1")
			}
		})
	}
	begun.Wait()
	for i := range 10 {
		g.want(200, root2, fmt.Sprintf(`PUT /v2/auth/roles/app {"role":"app","grant":{"kv":{"read":["/%d"]}}}`, i))
	}
	g.want(200, root2, "DELETE /v2/auth/roles/guest")
	before := g.want(200, root2, "GET /v2/keys/strangers?sorted=true")
	all.Wait()
	if after := g.want(200, root2, "GET /v2/keys/strangers?sorted=true"); after != before {
		t.Errorf("%d writes of strangers came after the change", strings.Count(after, "value")-strings.Count(before, "value"))
	}
	if n := strings.Count(g.want(200, root2, "GET /v2/keys/users"), "value"); n != users*writes {
		t.Errorf("%d writes of users, want %d", n, users*writes)
	}
}

func TestV2WatchEndsWithItsRight(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{})
	g.protect("v2")
	watches := map[string]io.ReadCloser{}
	for _, login := range []string{stranger, ann2, root2} {
		w, err := g.open(login, "GET /v2/keys/k?wait=true")
		g.ok(nil, err)
		defer w.Body.Close()
		watches[login] = w.Body
	}
	g.want(200, root2, "DELETE /v2/auth/roles/guest")
	g.want(200, root2, `PUT /v2/auth/users/ann {"user":"ann","password":"new"}`)
	g.want(201, root2, "PUT /v2/keys/k value=secret")
	for login, w := range watches {
		if seen, _ := io.ReadAll(w); strings.Contains(string(seen), "secret") != (login == root2) {
			t.Errorf("%q sees %q", login, seen)
		}
	}
}

func TestV3WatchEndsWithItsRight(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{})
	watch := func(login string) clientv3.WatchChan {
		w := g.v3(login).Watch(g.ctx, "/k", clientv3.WithCreatedNotify())
		<-w
		return w
	}
	g.ok(g.v3(stranger).Put(g.ctx, "/k", "open"))
	strangers := watch(stranger)
	g.protect("v3")
	anns, roots, root := watch(ann3), watch(root3), g.v3(root3)
	g.ok(root.RoleRevokePermission(g.ctx, "app", "/", "0"))
	g.ok(root.Put(g.ctx, "/k", "secret"))
	for _, w := range []clientv3.WatchChan{strangers, anns} {
		if seen, open := <-w; open { // the client closes the channel of a watch that is cancelled
			t.Errorf("the watch goes on: %+v", seen)
		}
	}
	if seen := <-roots; len(seen.Events) != 1 {
		t.Errorf("root sees %+v", seen)
	}
}

// A connection remembers its last login, but not beyond a change of that user or of the header.
func TestLoginsOnOneConnection(t *testing.T) {
	ca := certs.NewAuthority(t, "ca")
	for name, c := range map[string]struct {
		tls   *tls.Config
		flags []string
		major int // of HTTP
	}{
		"plain":  {nil, nil, 1},
		"TLS":    {showing(ca), portFlags(t, ca, ""), 1},
		"HTTP-2": {showing(ca), portFlags(t, ca, ""), 2},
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
