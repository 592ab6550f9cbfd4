//go:build long

package browser

import (
	"net/http"
	"net/url"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestUndo(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	walk(t, "undo.js", s.Endpoint)
}

func TestUndoV3(t *testing.T) {
	need.Full(t)
	t.Parallel()
	s, _ := start(t, "--auto-compaction-retention=0")
	walk(t, "undo3.js", s.Endpoint, server.Build(t))
}

// askAs sends a request of the v2 API with a name and a password, and checks its status.
func askAs(t *testing.T, user, password, method, url string, status int) {
	t.Helper()
	login := server.BasicAuth(user + ":" + password)
	got, _, err := server.Fetch(http.DefaultClient, method, url, "", "Authorization", login)
	if err != nil || got != status {
		t.Fatalf("%s %s as %q: %d, %v", method, url, user, got, err)
	}
}

func TestWhoDidIt(t *testing.T) {
	t.Parallel()
	const eve = "<b>eve\u202e"
	c := cluster.Start(t, cluster.Options{Size: 3})
	leader := c.AwaitLeader()
	silent := c.Without(leader)[0]
	silent.MustPut("/app/x", "1")
	silent.Stop()
	for _, r := range []struct{ method, path, body string }{
		{"PUT", "/users/root", `{"user":"root","password":"r"}`},
		{"PUT", "/roles/reader", `{"role":"reader","permissions":{"kv":{"read":["/*"]}}}`},
		{"PUT", "/users/bob", `{"user":"bob","password":"b","roles":["reader"]}`},
		{"PUT", "/users/" + url.PathEscape(eve), `{"user":"` + eve + `","password":"e","roles":["root"]}`},
		{"PUT", "/enable", ""},
		{"DELETE", "/roles/guest", ""},
	} {
		askAuth(t, leader.Endpoint, r.method, r.path, r.body)
	}
	askAs(t, "bob", "b", "PUT", leader.Endpoint+"/v2/keys/app/x", http.StatusUnauthorized)
	askAs(t, eve, "e", "DELETE", leader.Endpoint+"/v2/keys/app/x", http.StatusOK)
	walk(t, "whodid.js", leader.Endpoint, eve, silent.Name)
}
