package access

import (
	"context"
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// The logins. The users of the two APIs have the same names and different passwords.
const (
	stranger    = ""
	ann2, root2 = "ann:a2", "root:r2"
	ann3, root3 = "ann:a3", "root:r3"
)

// rig is a server, and the way to it.
type rig struct {
	*server.Server
	t   *testing.T
	ctx context.Context
	tls *tls.Config
}

func start(t *testing.T, o server.Options, args ...string) *rig {
	t.Helper()
	o.Args = append(args, "--bcrypt-cost=4")
	s := server.Start(t, o)
	ctx, cancel := context.WithTimeout(t.Context(), 2*server.Patience)
	t.Cleanup(cancel)
	return &rig{s, t, ctx, o.TLS}
}

// open sends a request such as "PUT /v2/keys/a value=1". headers are names and values.
func (g *rig) open(login, request string, headers ...string) (*http.Response, error) {
	parts := append(strings.SplitN(request, " ", 3), "")
	r, err := http.NewRequestWithContext(g.ctx, parts[0], g.Endpoint+parts[1], strings.NewReader(parts[2]))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for ; len(headers) > 0; headers = headers[2:] {
		r.Header.Set(headers[0], headers[1])
	}
	if name, password, ok := strings.Cut(login, ":"); ok {
		r.SetBasicAuth(name, password)
	}
	return (&http.Transport{TLSClientConfig: g.tls, DisableKeepAlives: true}).RoundTrip(r)
}

// want checks the status of a request, and returns the body.
func (g *rig) want(status int, login, request string, headers ...string) string {
	g.t.Helper()
	answer, err := g.open(login, request, headers...)
	g.ok(nil, err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != status {
		g.t.Errorf("%q: %s: %d %.200q, %v; want %d", login, request, answer.StatusCode, body, err, status)
	}
	return string(body)
}

func (g *rig) ok(_ any, err error) {
	g.t.Helper()
	must.Succeed(g.t, err)
}

func (g *rig) denied(answer any, err error) {
	g.t.Helper()
	if !isDenial(err) {
		g.t.Errorf("not denied: %v, %v", answer, err)
	}
}

func isDenial(err error) bool {
	return err != nil && (strings.Contains(err.Error(), rpctypes.ErrPermissionDenied.Error()) ||
		strings.Contains(err.Error(), rpctypes.ErrUserEmpty.Error()))
}

// v3 connects etcd's client.
func (g *rig) v3(login string) *clientv3.Client {
	g.t.Helper()
	config := clientv3.Config{Endpoints: []string{g.Endpoint}, TLS: g.tls}
	config.Username, config.Password, _ = strings.Cut(login, ":")
	return content.ConnectWith(g.t, config)
}

// pandoFails runs a command that has to fail with a text.
func (g *rig) pandoFails(text string, args ...string) {
	g.t.Helper()
	if out, err := g.pando(args...); err == nil || !strings.Contains(out+err.Error(), text) {
		g.t.Errorf("%v: %q, %v; want %q", args, out, err, text)
	}
}

// protectV2 makes root, and ann with all rights below /, and switches v2's passwords on.
func (g *rig) protectV2(login string) {
	g.t.Helper()
	g.want(201, login, `PUT /v2/auth/users/root {"user":"root","password":"r2"}`)
	g.want(201, login, `PUT /v2/auth/roles/app {"role":"app","permissions":{"kv":{"read":["/*"],"write":["/*"]}}}`)
	g.want(200, login, `PUT /v2/auth/users/ann {"user":"ann","password":"a2","roles":["app"]}`)
	g.want(200, login, "PUT /v2/auth/enable")
}

// protectV3 does the same for v3.
func (g *rig) protectV3(login string) {
	g.t.Helper()
	c := g.v3(login)
	g.ok(c.RoleAdd(g.ctx, "app"))
	g.ok(c.RoleGrantPermission(g.ctx, "app", "/", "0", clientv3.PermissionType(clientv3.PermReadWrite)))
	for user, role := range map[string]string{root3: "root", ann3: "app"} {
		name, password, _ := strings.Cut(user, ":")
		g.ok(c.UserAdd(g.ctx, name, password))
		g.ok(c.UserGrantRole(g.ctx, name, role))
	}
	g.ok(c.AuthEnable(g.ctx))
	c.Close()
}

// protect switches on the passwords of "v2", "v3", "both" or "neither".
func (g *rig) protect(passwords string) {
	g.t.Helper()
	if passwords == "v2" || passwords == "both" {
		g.protectV2(stranger)
	}
	if passwords == "v3" || passwords == "both" {
		g.protectV3(root2)
	}
}
