package access

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/server"
)

// A member remembers right and wrong passwords of the v3 API. Neither outlives a change of the user.
func TestRememberedLoginsFollowTheUser(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{})
	g.protect("v3")
	root := g.v3(root3)
	login := func(status int, name, password string) string {
		t.Helper()
		request := fmt.Sprintf(`POST /v3/auth/authenticate {"name":%q,"password":%q}`, name, password)
		g.want(status, stranger, request)
		return g.want(status, stranger, request)
	}
	login(400, "bob", "first")
	g.ok(root.UserAdd(g.ctx, "bob", "first"))
	login(200, "bob", "first")
	login(400, "ann", "first")
	login(400, "nobody", "first")
	g.want(401, "bob:first", "GET /v2/snapshot")
	login(400, "bob", "second")
	g.ok(root.UserChangePassword(g.ctx, "bob", "second"))
	login(400, "bob", "first")
	login(200, "bob", "second")
	g.ok(root.UserDelete(g.ctx, "bob"))
	login(400, "bob", "second")
	g.ok(root.UserAddWithOptions(g.ctx, "bob", "", &clientv3.UserAddOptions{NoPassword: true}))
	if refusal := login(500, "bob", "second"); !strings.Contains(refusal, "no password user") {
		t.Errorf("a user without a password gets %s", refusal)
	}
}
