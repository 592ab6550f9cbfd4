package share

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestTxnDeletesWhatItPuts: etcd lets a transaction put a key and then delete all keys. Only the last of it counts.
func TestTxnDeletesWhatItPuts(t *testing.T) {
	t.Parallel()
	b := newBoth(t)
	b.use(server.Start(t, server.Options{}).Endpoint)
	share(t, b.endpoint, shared)
	put, deleteAll := clientv3.OpPut("/s/a", "1"), clientv3.OpDelete("\x00", clientv3.WithFromKey())
	if _, err := b.v3.Txn(t.Context()).Then(put, deleteAll).Commit(); err != nil {
		t.Fatal(err)
	}
	b.check("a put and the deletion of everything")
	if _, err := b.v3.Txn(t.Context()).Then(deleteAll, put).Commit(); err != nil {
		t.Fatal(err)
	}
	b.want["/s/a"] = "1"
	b.check("the deletion of everything and a put")
}

// TestRights: nobody learns or writes by way of the other API what he may not. Why v2 could not say a key is told to those who may write
// it. Others would learn names, and by comparisons values.
func TestRights(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	root := content.Connect(t, s.Endpoint)
	ctx := t.Context()
	share(t, s.Endpoint, "/s")
	if _, err := root.Put(ctx, "/s/dir/secret", "value"); err != nil {
		t.Fatal(err)
	}
	const hasKeysBelow = "/s/dir cannot have a value, because there are keys below it"
	_, err := root.Put(ctx, "/s/dir", "1")
	if err == nil || !strings.HasSuffix(err.Error(), hasKeysBelow) {
		t.Errorf("with all rights: %v", err)
	}
	for _, do := range []func() error{
		func() error { _, err := root.UserAdd(ctx, "root", "x"); return err },
		func() error { _, err := root.UserGrantRole(ctx, "root", "root"); return err },
		func() error { _, err := root.UserAdd(ctx, "other", "x"); return err },
		func() error { _, err := root.AuthEnable(ctx); return err },
	} {
		if err := do(); err != nil {
			t.Fatal(err)
		}
	}
	if a := share(t, s.Endpoint, "/other"); a.Status != http.StatusUnauthorized {
		t.Errorf("without a password, which only v3 asks for, sharing is answered with %v", a)
	}
	other := content.ConnectWith(t, clientv3.Config{Endpoints: []string{s.Endpoint}, Username: "other", Password: "x"})
	if _, err := other.Put(ctx, "/s/dir", "1"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("without rights: %v", err)
	}
	_, err = other.Txn(ctx).If(clientv3.Compare(clientv3.Value("/s/dir/secret"), "=", "value")).Then(clientv3.OpPut("/s//", "1")).Commit()
	if !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("a guess without rights: %v", err)
	}

	root = content.ConnectWith(t, clientv3.Config{Endpoints: []string{s.Endpoint}, Username: "root", Password: "x"})
	must.Return(t)(root.RoleAdd(ctx, "one"))
	must.Return(t)(root.RoleGrantPermission(ctx, "one", "/s/dir", "", clientv3.PermissionType(clientv3.PermReadWrite)))
	must.Return(t)(root.UserGrantRole(ctx, "other", "one"))
	if _, err := other.Put(ctx, "/s/dir", "1"); err == nil || !strings.HasSuffix(err.Error(), hasKeysBelow) {
		t.Errorf("with rights to one key: %v", err)
	}
}

// TestKeep: a key that is equal on both sides when a directory begins to be shared is not touched, and ends when either side says so.
func TestKeep(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	c := content.Connect(t, s.Endpoint)
	ctx := t.Context()
	lease, err := c.Grant(ctx, 1000)
	if err != nil {
		t.Fatal(err)
	}
	index := map[string]uint64{}
	for _, dir := range []string{"/v2", "/v3"} {
		index[dir] = server.Put(t, s.Endpoint, dir+"/equal", "1").Node.ModifiedIndex
		server.Put(t, s.Endpoint, dir+"/differs", "2")
		for key, value := range map[string]string{"/equal": "1", "/differs": "3"} {
			if _, err := c.Put(ctx, dir+key, value, clientv3.WithLease(lease.ID)); err != nil {
				t.Fatal(err)
			}
		}
		if a := share(t, s.Endpoint, dir+"?keep="+dir[1:]); !a.OK() {
			t.Fatal(a)
		}
	}
	for dir, before := range index {
		if after := server.Do(t, s.Endpoint, http.MethodGet, keys.Path(dir+"/equal")).Node.ModifiedIndex; after != before {
			t.Errorf("%s/equal was written at %d, and again at %d", dir, before, after)
		}
	}
	if _, err := c.Revoke(ctx, lease.ID); err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]int{"/v2/equal": 404, "/v2/differs": 200, "/v3/equal": 404, "/v3/differs": 404} {
		if a := server.Do(t, s.Endpoint, http.MethodGet, keys.Path(key)); a.Status != want {
			t.Errorf("%s after the end of the lease that v3 had there: %v", key, a)
		}
	}
}

// TestNothingStays: what the database keeps to replay the log is gone some snapshots later, also when nothing is shared any more.
func TestNothingStays(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--snapshot-count", "20"}})
	c := content.Connect(t, s.Endpoint)
	ctx := t.Context()
	share(t, s.Endpoint, "/s")
	var revision int64
	for range 10 {
		r, err := c.Put(ctx, "/s/a", strings.Repeat("x", 1<<20))
		if err != nil {
			t.Fatal(err)
		}
		revision = r.Header.Revision
	}
	if a := server.Do(t, s.Endpoint, http.MethodDelete, "/v2/shares/s"); !a.OK() {
		t.Fatal(a)
	}
	if _, err := c.Compact(ctx, revision, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	server.Eventually(t, "the database is small", func() error {
		server.Put(t, s.Endpoint, "/elsewhere", "1") // there will be a snapshot
		r, err := c.Status(ctx, s.Endpoint)
		if err == nil && r.DbSizeInUse > 3<<20 {
			err = fmt.Errorf("%d bytes for one key of a megabyte", r.DbSizeInUse)
		}
		return err
	})
}

// TestClientLibrary: directories are named as keys are, with a slash in front or without.
func TestClientLibrary(t *testing.T) {
	t.Parallel()
	c, err := client.New(client.Config{Endpoints: []string{server.Start(t, server.Options{}).Endpoint}, Timeout: server.Patience})
	if err != nil {
		t.Fatal(err)
	}
	ctx := t.Context()
	for _, dir := range []string{"plain", "/with a blank/100%?", "/ended/"} {
		if err := c.Share(ctx, dir, ""); err != nil {
			t.Errorf("%s: %v", dir, err)
		}
	}
	if err := c.EndShare(ctx, "ended"); err != nil {
		t.Error(err)
	}
	if got, err := c.Shares(ctx); err != nil || !slices.Equal(got, []string{"/plain", "/with a blank/100%?"}) {
		t.Errorf("%q, %v", got, err)
	}
}

// TestNeverSeenThenMissed: a reader that alternates between the APIs never goes back in time, even
// with reads that wait for no quorum.
func TestNeverSeenThenMissed(t *testing.T) {
	need.Long(t)
	b, s := startShared(t, server.Options{})
	server.Put(t, s.Endpoint, "/s/k", "1000")
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() {
		for i := 1001; i < 1200; i += 2 {
			server.Put(t, s.Endpoint, "/s/k", fmt.Sprint(i))
			b.commit(clientv3.OpPut("/s/k", fmt.Sprint(i+1)))
		}
	})
	for seen := ""; seen != "1200" && !t.Failed(); {
		v2 := server.Do(t, s.Endpoint, http.MethodGet, keys.Path("/s/k")).Node.Value
		v3, err := b.v3.Get(t.Context(), "/s/k", clientv3.WithSerializable())
		if err != nil || v2 < seen || string(v3.Kvs[0].Value) < v2 {
			t.Fatalf("v3 showed %s, then v2 %s, then v3 %v, %v", seen, v2, v3, err)
		}
		seen = string(v3.Kvs[0].Value)
	}
}
