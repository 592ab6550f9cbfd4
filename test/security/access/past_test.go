package access

import (
	"strings"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestThePastIsGuardedByTodaysRights(t *testing.T) {
	need.Long(t)
	t.Parallel()
	g := start(t, server.Options{})
	for _, key := range []string{"app/a", "app/_hidden", "secret"} { // indexes 4 to 6, while all is open
		g.want(201, stranger, "PUT /v2/keys/"+key+" value=then")
	}
	g.protectV2(stranger)
	g.want(200, root2, "DELETE /v2/auth/roles/guest")
	g.want(200, root2, `PUT /v2/auth/roles/app {"role":"app","revoke":{"kv":{"read":["/*"]}}}`)
	g.want(200, root2, `PUT /v2/auth/roles/app {"role":"app","grant":{"kv":{"read":["/app*"]}}}`)

	g.want(401, stranger, "GET /v2/past/keys/app/a?index=6")
	g.want(401, ann2, "GET /v2/past/keys/secret?index=6")
	g.want(401, ann2, "GET /v2/past/keys/?index=6&recursive=true")
	g.want(401, ann2, "GET /v2/past/keys/app?index=6&hidden=true")
	g.want(301, ann2, "GET /v2/past/keys/app/../../2/users?index=11")
	g.want(405, root2, "PUT /v2/past/keys/app/a?index=6 value=1")
	if body := g.want(200, ann2, "GET /v2/past/keys/app?index=6&recursive=true"); strings.Contains(body, "hidden") {
		t.Errorf("ann sees a hidden key: %s", body)
	}
	for query, status := range map[string]int{"index=3": 404, "index=4&recursive=true": 200, "index=5&recursive=true": 200} {
		if body := g.want(status, ann2, "GET /v2/past/keys/app?next=true&"+query); strings.Contains(body, "next64") {
			t.Errorf("with %s, ann learns a name that the read does not cover: %s", query, body)
		}
	}
	all := g.want(200, root2, "GET /v2/past/keys/?index=12&recursive=true&hidden=true")
	if !strings.Contains(all, "_hidden") || strings.Contains(all, "ann") || strings.Contains(all, "members") {
		t.Errorf("root sees more or less than the keys: %s", all)
	}
	for _, query := range []string{"index=x", "index=1&index=2", "index=1&ago=1s", "ago=-1h", "time=", "index=5&wait=true", "ago=1s&next=true", "index=5&next=x"} {
		g.want(400, root2, "GET /v2/past/keys/?"+query)
	}
}

func TestThePastOfAShareStaysGuarded(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{})
	g.want(201, stranger, "PUT /v2/keys/top/s/a value=secret") // index 4
	g.want(201, stranger, "PUT /v2/keys/open value=1")
	g.want(200, stranger, "PUT /v2/shares/top/s")
	g.protect("v3")
	for range 2 {
		g.want(401, stranger, "GET /v2/past/keys/top/s/a?index=4")
		g.want(401, stranger, "GET /v2/past/keys/?index=5&recursive=true")
		g.want(200, stranger, "GET /v2/past/keys/open?index=5")
		g.want(200, root3, "GET /v2/past/keys/top/s/a?index=4")
		if strings.Contains(g.want(200, root3, "GET /v2/shares"), "/top/s") {
			g.want(200, root3, "DELETE /v2/shares/top/s?keep=v3")
		}
	}
}
