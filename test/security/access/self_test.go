package access

import (
	"fmt"
	"strings"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

const (
	getSelf   = "GET /v2/auth/self"
	allRights = `"permissions":{"kv":{"read":["/*"],"write":["/*"]}}`
	roleApp   = `{"role":"app",` + allRights + `}`
	roleGuest = `{"role":"guest",` + allRights + `}`
	roleRoot  = `{"role":"root",` + allRights + `}`
)

// isTakenFor compares the whole response, which therefore has no hash and no other user's name.
func (g *rig) isTakenFor(login, user, roles string, headers ...string) {
	g.t.Helper()
	want := fmt.Sprintf(`{"enabled":true,"user":%q,"roles":[%s]}`+"\n", user, roles)
	if got := g.want(200, login, getSelf, headers...); got != want {
		g.t.Errorf("%q %q: got %swant %s", login, headers, got, want)
	}
}

func TestCallersLearnOnlyTheirOwnRoles(t *testing.T) {
	need.Long(t)
	for _, passwords := range []string{"v2", "both"} {
		t.Run(passwords, func(t *testing.T) {
			t.Parallel()
			g := start(t, server.Options{Name: "m"}, "--enable-v3")
			g.protect(passwords)
			for _, way := range []*rig{g, start(t, server.Proxy("m="+g.Peer))} {
				way.isTakenFor(stranger, "", roleGuest)
				way.isTakenFor(ann2, "ann", roleApp)
				way.isTakenFor(root2, "root", roleRoot)
				for _, login := range []string{ann3, root3, "nobody:a2"} {
					if got := way.want(401, login, getSelf); got != `{"message":"Insufficient credentials"}` {
						t.Errorf("%s: %s", login, got)
					}
				}
			}
			g.AwaitLog(t, "wrong user name or password")
			if history := g.want(200, root2, "GET /v2/history"); !strings.Contains(history, "/v2/auth/self") {
				t.Errorf("the history lacks the guesses: %s", history)
			}
			g.want(401, stranger, getSelf, "Authorization", "Basic ?")
			g.want(404, ann2, getSelf+"/root")
			g.want(401, ann2, "GET /v2/auth/users/ann")
			g.want(200, root2, "DELETE /v2/auth/roles/guest")
			g.want(200, root2, "DELETE /v2/auth/roles/app")
			g.isTakenFor(stranger, "", "")
			g.isTakenFor(ann2, "ann", "")
		})
	}
}

// The response does not tell a right password from a wrong one.
func TestSelfWithoutPasswordsInV2(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{})
	g.want(201, stranger, `PUT /v2/auth/users/ann {"user":"ann","password":"a2"}`)
	for _, passwords := range []string{"neither", "v3"} {
		g.protect(passwords)
		for _, login := range []string{stranger, ann2, ann3, root3, "root:wrong"} {
			if got := g.want(200, login, getSelf); got != `{"enabled":false,"user":"","roles":[]}`+"\n" {
				t.Errorf("%s, %q: %s", passwords, login, got)
			}
		}
	}
}
