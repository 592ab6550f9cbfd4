package access

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// Writers keep going while guest loses its rights. No write of a stranger has a later index than
// that change, and each write of a user is carried out once.
func TestWritesBesideAChangeOfTheRules(t *testing.T) {
	need.Long(t)
	t.Parallel()
	g := start(t, server.Options{})
	g.protect("v2")
	// On a busy machine, a first login would time out in the queue for bcrypt.
	g.want(200, ann2, "GET /v2/keys/")
	g.want(200, root2, "GET /v2/keys/")
	const users, writes = 4, 30
	var begun, all sync.WaitGroup
	for range 12 {
		begun.Add(1)
		all.Go(func() {
			started := sync.OnceFunc(begun.Done)
			defer started()
			for status := 201; status == 201; started() {
				answer, err := g.open(stranger, "POST /v2/keys/strangers value=1")
				if err != nil {
					t.Error(err)
					return
				}
				status = answer.StatusCode
				answer.Body.Close()
			}
		})
	}
	for range users {
		all.Go(func() {
			for range writes {
				g.want(201, ann2, "POST /v2/keys/users value=1")
			}
		})
	}
	begun.Wait()
	for i := range 10 {
		g.want(200, root2, fmt.Sprintf(`PUT /v2/auth/roles/app {"role":"app","grant":{"kv":{"read":["/%d"]}}}`, i))
	}
	g.want(200, root2, "DELETE /v2/auth/roles/guest")
	before := g.want(200, root2, "GET /v2/keys/strangers?sorted=true")
	all.Wait()
	if after := g.want(200, root2, "GET /v2/keys/strangers?sorted=true"); after != before {
		t.Errorf("%d writes of strangers came after the change", strings.Count(after, "value")-strings.Count(before, "value"))
	}
	if n := strings.Count(g.want(200, root2, "GET /v2/keys/users"), "value"); n != users*writes {
		t.Errorf("%d writes of users, want %d", n, users*writes)
	}
}

func TestV2WatchEndsWithItsRight(t *testing.T) {
	t.Parallel()
	g := start(t, server.Options{})
	g.protect("v2")
	watches := map[string]io.ReadCloser{}
	for _, login := range []string{stranger, ann2, root2} {
		w, err := g.open(login, "GET /v2/keys/k?wait=true")
		g.ok(nil, err)
		defer w.Body.Close()
		watches[login] = w.Body
	}
	g.want(200, root2, "DELETE /v2/auth/roles/guest")
	g.want(200, root2, `PUT /v2/auth/users/ann {"user":"ann","password":"new"}`)
	g.want(201, root2, "PUT /v2/keys/k value=secret")
	for login, w := range watches {
		if seen, _ := io.ReadAll(w); strings.Contains(string(seen), "secret") != (login == root2) {
			t.Errorf("%q sees %q", login, seen)
		}
	}
}

// Root keeps attaching a key to a lease, and detaching it. A user who may not read that key is either
// refused the lease's keys, or gets them without it.
func TestKeysOfALeaseBesideAnAttachment(t *testing.T) {
	need.Long(t)
	t.Parallel()
	g := start(t, server.Options{})
	g.protect("v3")
	root, ann := g.v3(root3), g.v3(ann3)
	lease, err := root.Grant(g.ctx, 6000)
	g.ok(nil, err)
	var puts []clientv3.Op
	for i := range 100 { // the server takes a while to check them
		puts = append(puts, clientv3.OpPut(fmt.Sprint("/", i), "", clientv3.WithLease(lease.ID)))
	}
	g.ok(root.Txn(g.ctx).Then(puts...).Commit())

	var rootIsDone atomic.Bool
	var reader sync.WaitGroup
	defer reader.Wait()
	defer rootIsDone.Store(true)
	reader.Go(func() {
		for !rootIsDone.Load() && !t.Failed() {
			answer, err := ann.TimeToLive(g.ctx, lease.ID, clientv3.WithAttachedKeys())
			if err != nil {
				g.denied(nil, err)
			} else if len(answer.Keys) != len(puts) {
				t.Errorf("ann gets %d keys, but may read only %d", len(answer.Keys), len(puts))
			}
		}
	})
	for range 100 {
		g.ok(root.Put(g.ctx, "secret", "", clientv3.WithLease(lease.ID)))
		g.ok(root.Delete(g.ctx, "secret"))
	}
}
