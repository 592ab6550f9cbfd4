package access

import (
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// shared starts a server that shares /top/s, and maps /top to this machine.
func shared(t *testing.T, binary string) *rig {
	g := start(t, server.Options{Binary: binary}, "--self")
	g.want(201, stranger, "PUT /v2/keys/top/s/a value=secret")
	g.want(201, stranger, "PUT /v2/keys/_self/127.0.0.1/m value=/top")
	g.want(200, stranger, "PUT /v2/shares/top/s")
	return g
}

// TestRightsToKeys has the requests that name a share. These reach it in other ways, or just miss it.
func TestEdgesOfAShare(t *testing.T) {
	t.Parallel()
	g := shared(t, "")
	g.protect("both")
	g.ok(g.v3(root3).AuthDisable(g.ctx))
	c, ctx := g.v3(stranger), g.ctx
	g.denied(c.Delete(ctx, "/a", clientv3.WithFromKey()))
	g.denied(nil, g.call(c, "/etcdserverpb.Maintenance/Snapshot"))
	g.want(403, stranger, `POST /v3/kv/range {"key":"AA==","range_end":"AA=="}`)
	g.ok(c.Put(ctx, "/top/side", ""))
	g.ok(c.Get(ctx, "/", clientv3.WithRange("/top/s/")))
	g.ok(c.Get(ctx, "/top/s0", clientv3.WithFromKey()))
	if seen := <-g.v3(root2).Watch(ctx, "/top/s/a", clientv3.WithRev(1)); len(seen.Events) == 0 {
		t.Errorf("root's watch: %+v", seen)
	}

	g.ok(g.v3(root2).AuthEnable(ctx))
	g.want(200, ann2, "GET /v2/keys/?recursive=true")
	g.want(200, root2, "DELETE /v2/auth/enable")
	g.closedInV2()
}

func (g *rig) closedInV2() {
	g.want(401, stranger, "GET /v2/keys/top/s/a")
	g.want(401, stranger, "GET /v2/keys/?recursive=true")
	g.want(201, stranger, "PUT /v2/keys/top/side value=1")
}

// A share does not end in a way that opens a copy of its keys.
func TestEndOfAProtectedShare(t *testing.T) {
	need.Long(t)
	for passwords, c := range map[string]struct{ root, keep, open string }{
		"v2": {root2, "v2", "v3"}, "v3": {root3, "v3", "v2"}, "both": {root3, "v3", "v2"},
	} {
		t.Run(passwords, func(t *testing.T) {
			t.Parallel()
			g := shared(t, "")
			g.want(200, stranger, "PUT /v2/shares/other")
			g.protect(passwords)
			end := []string{"--username", c.root, "share", "--end", "/top/s"}
			g.pandoFails("--keep "+c.keep, end...)
			g.pandoFails("--keep "+c.keep, append(end, "--keep", c.open)...)
			g.ok(g.pando(append(end, "--keep", c.keep)...))
			g.want(404, c.root, "DELETE /v2/shares/top/s?keep="+c.open)
			g.want(200, c.root, "DELETE /v2/shares/other?keep="+c.keep) // must not open the first share's history
			for range 2 {
				inV2, inV3 := map[string]int{"v2": 200, "v3": 404}[c.keep], map[string]int64{"v3": 1}[c.keep]
				g.want(inV2, stranger, "GET /v2/keys/top/s/a")
				if found, err := g.v3(c.root).Get(g.ctx, "/top/s/a"); err != nil || found.Count != inV3 {
					t.Errorf("v3 has %v, %v", found, err)
				}
				g.closedHistory(c.open)
				g.Kill()
				g = start(t, server.Options{Dir: g.Dir}, "--self")
			}
		})
	}
}

// closedHistory checks that a stranger does not find a removed copy in the history of its API.
func (g *rig) closedHistory(api string) {
	if api == "v2" {
		for _, path := range []string{"keys/top/s/a?", "keys/?recursive=true&", "keys/?only=/top/s/a&", "self/m/s/a?"} {
			g.want(400, stranger, "GET /v2/"+path+"wait=true&waitIndex=1")
		}
		g.want(200, stranger, "GET /v2/keys/_self/127.0.0.1/m?wait=true&waitIndex=1")
		return
	}
	c, ctx := g.v3(stranger), g.ctx
	now, err := c.Get(ctx, "/top/s/a")
	g.ok(nil, err)
	gone := now.Header.Revision
	g.denied(c.Get(ctx, "/top/s/a", clientv3.WithRev(gone-1)))
	g.denied(c.Txn(ctx).Then(clientv3.OpGet("/", clientv3.WithPrefix(), clientv3.WithRev(gone-1))).Commit())
	g.denied(nil, g.call(c, "/etcdserverpb.Maintenance/Snapshot"))
	first := <-c.Watch(ctx, "/top/s/a", clientv3.WithRev(gone), clientv3.WithPrevKV())
	g.denied(first, first.Err())

	g.ok(c.Get(ctx, "/top/s/a", clientv3.WithRev(gone)))
	g.ok(c.Get(ctx, "/top/side", clientv3.WithRev(gone-1)))
	later := <-c.Watch(ctx, "/top/s/a", clientv3.WithRev(gone+1), clientv3.WithCreatedNotify())
	g.ok(nil, later.Err())
	g.ok(g.v3(root2).Get(ctx, "/top/s/a", clientv3.WithRev(gone-1)))
}

func TestEndOfAShareThatBothProtect(t *testing.T) {
	need.Long(t)
	t.Parallel()
	g := shared(t, "")
	g.protect("both")
	for pattern, status := range map[string]int{"/to*": 401, "/top": 401, "/top/s/a": 401, "/top/side*": 200} {
		g.want(200, root2, "DELETE /v2/auth/roles/guest")
		g.want(201, root2, `PUT /v2/auth/roles/guest {"role":"guest","permissions":{"kv":{"read":["`+pattern+`"]}}}`)
		if g.want(status, root2, "DELETE /v2/shares/top/s"); status == 200 {
			g.want(401, stranger, "GET /v2/keys/top/s/a")
			g.want(200, root2, "PUT /v2/shares/top/s")
		}
	}
}
