package access

import (
	"encoding/json"
	"fmt"
	"testing"

	"pando/test/harness/server"
)

// oldWatches returns a function that makes watches from before the history, in which only /busy has changed.
func (g *rig) oldWatches(writer string) func(status int, login, target string) {
	var first struct {
		Node struct{ ModifiedIndex uint64 }
	}
	g.ok(nil, json.Unmarshal([]byte(g.want(201, writer, "PUT /v2/keys/busy")), &first))
	for range 20 {
		g.want(200, writer, "PUT /v2/keys/busy")
	}
	return func(status int, login, target string) {
		g.t.Helper()
		g.want(status, login, fmt.Sprint("GET ", target, "&wait=true&waitTimeout=0&waitIndex=", first.Node.ModifiedIndex))
	}
}

// If an old watch waits, its client learns that some keys have not changed. It gets error 401, with
// status 400, unless it may read all those keys.
func TestOldWatchTellsNothingOfOtherKeys(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{}, "--self", "--event-history-bytes=2000")
	for _, key := range []string{"/own/k", "/dir/k", "/dir/secret/k", "/_self/127.0.0.1/m value=/own"} {
		g.want(201, stranger, "PUT /v2/keys"+key)
	}
	g.protectV2(stranger)
	g.want(200, root2, `PUT /v2/auth/roles/guest {"role":"guest","revoke":{"kv":{"read":["/*"],"write":["/*"]}}}`)
	g.want(201, root2, `PUT /v2/auth/roles/few {"role":"few","permissions":{"kv":{"read":["/own/*","/dir","/dir/k","/dir/missing"]}}}`)
	g.want(200, root2, `PUT /v2/auth/users/bob {"user":"bob","password":"b2","roles":["few"]}`)
	watch := g.oldWatches(root2)
	for target, status := range map[string]int{
		"/own/k?": 200, "/own/missing?": 200, "/own/?recursive=true": 200, "/dir/k?": 200,
		"/dir/missing?": 400, "/dir?": 400, "/?only=/own/&only=/dir/missing": 400,
	} {
		watch(status, "bob:b2", "/v2/keys"+target)
		watch(200, ann2, "/v2/keys"+target)
	}
	watch(400, stranger, "/v2/self/m?") // it would tell of other machines' mappings
	g.want(200, root2, "DELETE /v2/auth/enable")
	watch(200, stranger, "/v2/self/m?")
}

func TestOldWatchTellsNothingOfAProtectedShare(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{}, "--event-history-bytes=2000")
	g.want(201, stranger, "PUT /v2/keys/top/s/a")
	g.want(201, stranger, "PUT /v2/keys/top/side")
	g.want(200, stranger, "PUT /v2/shares/top/s")
	g.protect("v3")
	watch := g.oldWatches(stranger)
	watch(200, stranger, "/v2/keys/top/side?")
	watch(400, stranger, "/v2/keys/top/missing?")
	watch(200, root3, "/v2/keys/top/s/a?")
}
