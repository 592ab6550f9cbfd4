package access

import (
	"io"
	"net/http"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"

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

func (g *rig) closedInV2() {
	for _, request := range []string{
		"GET /v2/keys/top/s/a", "HEAD /v2/keys/top/s/a", "GET /v2/keys/top/s/", "GET /v2/keys/top/%73/a?quorum=true",
		"GET /v2/keys/?recursive=true", "GET /v2/keys/top?recursive=true&wait=true&waitIndex=1",
		"GET /v2/keys/?wait=true&waitIndex=1&only=/top/s/a", "GET /v2/keys/top/s?hidden=true",
		"PUT /v2/keys/top/s/b value=1", "POST /v2/keys/top/s value=1", "DELETE /v2/keys/top?recursive=true",
		"PUT /v2/keys/top dir=true&prevExist=true&ttl=1", "GET /v2/self/m/s/a", "GET /v2/self/m?recursive=true",
	} {
		g.want(401, stranger, request)
	}
	g.want(401, stranger, "GET /v2/self/m", "Accept", "text/plain")
	for _, path := range []string{"keys/top", "keys/top?depth=5", "keys/top?find=a", "self?recursive=true"} {
		if body := g.want(200, stranger, "GET /v2/"+path); strings.Contains(body, "secret") {
			g.t.Errorf("%s: %s", path, body)
		}
	}
	g.want(201, stranger, "PUT /v2/keys/top/side value=1")
}

func TestShareThatV3Protects(t *testing.T) {
	need.Long(t)
	for passwords, reader := range map[string]string{"v3": root3, "both": ann2} {
		t.Run(passwords, func(t *testing.T) {
			t.Parallel()
			g := shared(t, "")
			var watches []*http.Response
			for _, path := range []string{"keys/top/s/a?", "keys/?recursive=true&stream=true&", "self?"} {
				w, err := g.open(stranger, "GET /v2/"+path+"wait=true")
				g.ok(nil, err)
				watches = append(watches, w)
			}
			g.protect(passwords)
			allowed, err := g.open(reader, "GET /v2/keys/top/s/a?wait=true")
			g.ok(nil, err)
			g.ok(g.v3(ann3).Put(g.ctx, "/top/s/a", "new secret"))
			for _, w := range append(watches, allowed) {
				if body, _ := io.ReadAll(w.Body); strings.Contains(string(body), "secret") != (w == allowed) {
					t.Errorf("%s: %q", w.Request.URL, body)
				}
				w.Body.Close()
			}
			g.closedInV2()
			g.want(200, reader, "GET /v2/keys/?recursive=true")
		})
	}
}

func TestShareThatV2Protects(t *testing.T) {
	t.Parallel()
	g := shared(t, "")
	c, ctx := g.v3(stranger), g.ctx
	lease, err := c.Grant(ctx, 1000)
	g.ok(nil, err)
	g.ok(c.Put(ctx, "/top/s/leased", "", clientv3.WithLease(lease.ID)))
	g.protect("v2")

	g.denied(c.Get(ctx, "/top/s/a"))
	g.denied(c.Get(ctx, "/", clientv3.WithPrefix(), clientv3.WithCountOnly()))
	g.denied(c.Delete(ctx, "/a", clientv3.WithFromKey()))
	g.denied(c.Put(ctx, "/top/s/b", ""))
	g.denied(c.Txn(ctx).If(clientv3.Compare(clientv3.Value("/top/s/a"), "<", "t")).Commit())
	g.denied(c.Txn(ctx).Else(clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpGet("/top/s/a")}, nil)).Commit())
	g.denied(c.TimeToLive(ctx, lease.ID, clientv3.WithAttachedKeys()))
	g.denied(c.KeepAliveOnce(ctx, lease.ID))
	g.denied(c.Revoke(ctx, lease.ID))
	g.denied(v3lockpb.NewLockClient(c.ActiveConnection()).Unlock(ctx, &v3lockpb.UnlockRequest{Key: []byte("/top/s/a")}))
	g.denied(nil, g.call(c, "/etcdserverpb.Maintenance/Snapshot"))
	first := <-c.Watch(ctx, "/top", clientv3.WithPrefix(), clientv3.WithRev(1))
	g.denied(first, first.Err())
	g.want(403, stranger, `POST /v3/kv/range {"key":"AA==","range_end":"AA=="}`)

	g.ok(c.Put(ctx, "/top/side", ""))
	g.ok(c.Get(ctx, "/", clientv3.WithRange("/top/s/")))
	g.ok(c.Get(ctx, "/top/s0", clientv3.WithFromKey()))
	root := g.v3(root2)
	g.ok(root.Revoke(ctx, lease.ID))
	if seen := <-root.Watch(ctx, "/top/s/a", clientv3.WithRev(1)); len(seen.Events) == 0 {
		t.Errorf("root's watch: %+v", seen)
	}
}

func TestOpenV3WatchOfAStrangerEnds(t *testing.T) {
	need.Long(t)
	for _, passwords := range []string{"v2", "both"} {
		t.Run(passwords, func(t *testing.T) {
			t.Parallel()
			g := shared(t, "")
			w := g.v3(stranger).Watch(g.ctx, "/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
			<-w
			g.protect(passwords)
			g.want(200, ann2, "PUT /v2/keys/top/s/a value=new")
			for seen := range w {
				g.denied(seen, seen.Err())
			}
			g.ok(nil, g.ctx.Err())
		})
	}
}

func TestShareAfterPasswordsAreSwitchedOff(t *testing.T) {
	need.Long(t)
	t.Parallel()
	g := shared(t, "")
	g.protect("both")
	g.ok(g.v3(root3).AuthDisable(g.ctx))
	g.denied(g.v3(stranger).Get(g.ctx, "/top/s/a"))
	g.ok(g.v3(root2).AuthEnable(g.ctx))
	g.want(200, root2, "DELETE /v2/auth/enable")
	g.closedInV2()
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
			g.protect(passwords)
			end := []string{"--username", c.root, "share", "--end", "/top/s"}
			g.pandoFails("--keep "+c.keep, end...)
			g.pandoFails("--keep "+c.keep, append(end, "--keep", c.open)...)
			g.ok(g.pando(append(end, "--keep", c.keep)...))
			g.want(404, c.root, "DELETE /v2/shares/top/s?keep="+c.open)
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
