//go:build long

package browser

import (
	"net/http"
	"net/url"
	"testing"

	"pando/test/harness/cluster"
)

func TestRecentWarnings(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	leader := c.AwaitLeader()
	askAuth(t, leader.Endpoint, "PUT", "/users/root", `{"user":"root","password":"r"}`)
	askAuth(t, leader.Endpoint, "PUT", "/enable", "")
	askAuth(t, leader.Endpoint, "PUT", "/users/bob", `{"user":"bob","password":"b","roles":["guest"]}`)
	const eve = "<img src=x>eve\u202e"
	askAuth(t, leader.Endpoint, "PUT", "/users/"+url.PathEscape(eve), `{"user":"`+eve+`","password":"e"}`)
	askAs(t, eve, "hunter2", "GET", leader.Endpoint+"/v2/keys/a", http.StatusUnauthorized)
	silent := c.Without(leader)[0]
	silent.Stop()
	walk(t, "recent.js", leader.Endpoint, silent.Name)
}
