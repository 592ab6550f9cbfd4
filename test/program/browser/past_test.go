//go:build long

package browser

import (
	"encoding/json"
	"net/http"
	"net/url"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestUndo: an undo of five keys is one transaction, and a larger undo has to write each key by itself.
func TestUndo(t *testing.T) {
	t.Parallel()
	s, _ := start(t, "--max-txn-ops=5")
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

func TestRefusalsHideNoChange(t *testing.T) {
	t.Parallel()
	s, c := start(t, "--bcrypt-cost=4")
	put(t, c, "/app/x", "value", "old")
	enablePasswords(t, s.Endpoint)
	askAs(t, "root", "r", "PUT", s.Endpoint+"/v2/keys/app/x?value=new", http.StatusOK)
	for range 150 {
		if status, _, err := server.Fetch(http.DefaultClient, "GET", s.Endpoint+"/v2/keys/app/x", ""); status != http.StatusUnauthorized {
			t.Fatalf("a GET without rights: %d, %v", status, err)
		}
	}
	walk(t, "refusals.js", s.Endpoint)
}

func TestUndoOfATransaction(t *testing.T) {
	inEachAPI(t, func(t *testing.T, api string) {
		onlyV2InCI(t, api)
		c := cluster.Start(t, cluster.Options{Size: 3, Args: []string{"--bcrypt-cost=4", "--max-txn-ops=256"}})
		follower := c.Without(c.AwaitLeader())[0]
		enablePasswords(t, follower.Endpoint)
		walk(t, "transactions.js", follower.Endpoint, api)
	})
}

// BenchmarkUndo compares the page's undo of 5,000 keys with that of the command line.
func BenchmarkUndo(b *testing.B) {
	s, c := start(b)
	putMany(b, c, 5000)
	for b.Loop() {
		var seconds struct{ Command, Preview, Writes float64 }
		must.Succeed(b, json.Unmarshal(walk(b, "undospeed.js", s.Endpoint, server.Build(b)), &seconds))
		b.ReportMetric(seconds.Command, "s-command")
		b.ReportMetric(seconds.Preview, "s-preview")
		b.ReportMetric(seconds.Writes, "s-writes")
	}
}
