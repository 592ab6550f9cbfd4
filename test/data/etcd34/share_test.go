//go:build long

package etcd34

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"pando/store"
	"pando/test/harness/cluster"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestSharesEnd: a directory that comes back from etcd is shared no more, and the log says so: etcd has written to one side of it only.
func TestSharesEnd(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	if a := server.Do(t, s.Endpoint, http.MethodPut, "/v2/shares/s"); !a.OK() {
		t.Fatal(a)
	}
	server.Put(t, s.Endpoint, "/s/a", "1")
	stop(t, s)
	there := server.Start(t, server.Options{Binary: etcd, Dir: s.Dir, Args: v2})
	server.Put(t, there.Endpoint, "/s/a", "2")
	stop(t, there)
	s = server.Start(t, server.Options{Dir: s.Dir})
	s.AwaitLog(t, "nothing is shared by the two APIs any more")
	if a := server.Do(t, s.Endpoint, http.MethodGet, "/v2/shares"); strings.TrimSpace(string(a.Body)) != `{"shares":[]}` {
		t.Errorf("shared afterwards: %v", a)
	}
	r, err := content.Connect(t, s.Endpoint).Get(t.Context(), "/s/a")
	if v2 := server.Do(t, s.Endpoint, http.MethodGet, "/v2/keys/s/a"); err != nil || len(r.Kvs) != 1 || string(r.Kvs[0].Value) != "1" || v2.Node.Value != "2" {
		t.Errorf("%v and %v, %v", v2, r, err)
	}
}

// refusedByEtcd checks that etcd ends on a directory.
func refusedByEtcd(t *testing.T, dir string) {
	t.Helper()
	server.Launch(t, server.Options{Binary: etcd, Dir: dir, Args: v2}).Exits(t, 1, ".touch: is a directory")
}

// TestEtcdIsLockedOutAfterKill: etcd would replay the v3 write without its v2 copy, count one index
// less, and so lose the last write. It gets the directory after a clean stop.
func TestEtcdIsLockedOutAfterKill(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	if a := server.Do(t, s.Endpoint, http.MethodPut, "/v2/shares/s"); !a.OK() {
		t.Fatal(a)
	}
	if _, err := content.Connect(t, s.Endpoint).Put(t.Context(), "/s/a", "shared"); err != nil {
		t.Fatal(err)
	}
	index := fmt.Sprint(server.Put(t, s.Endpoint, "/k", "first").Node.ModifiedIndex)
	if a := server.Do(t, s.Endpoint, http.MethodPut, "/v2/keys/k", "value", "last", "prevIndex", index); !a.OK() {
		t.Fatal(a)
	}
	s.Kill()
	whole := func(binary string) {
		t.Helper()
		there := server.Start(t, server.Options{Binary: binary, Dir: s.Dir, Args: v2})
		for key, want := range map[string]string{"/s/a": "shared", "/k": "last"} {
			if a := server.Do(t, there.Endpoint, http.MethodGet, "/v2/keys"+key); !a.OK() || a.Node.Value != want {
				t.Errorf("%q serves %v", binary, a)
			}
		}
		stop(t, there)
	}
	refusedByEtcd(t, s.Dir)

	copied := filepath.Join(t.TempDir(), "copy")
	server.Pando(t, "backup", "--data-dir", s.Dir, "--backup-dir", copied)
	refusedByEtcd(t, copied)

	whole("")
	whole(etcd)
}

// TestEtcdIsLockedOutOfUnappliedWrites: a member stops cleanly with a shared write in its log that it
// has not applied. Another member might have.
func TestEtcdIsLockedOutOfUnappliedWrites(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 2})
	m := c.Members()[0]
	if a := server.Do(t, m.Endpoint, http.MethodPut, "/v2/shares/s"); !a.OK() {
		t.Fatal(a)
	}
	c.KillAll()
	appendEntry(t, m.Dir, store.Command{ID: 1, Method: store.MethodPut, Path: "/1/s/a", Val: "1"})
	m.Launch()
	server.Until(t, "the member serves its own state", func() bool {
		_, err := m.Get("/")
		return err == nil
	})
	m.Stop()
	m.AwaitLog("etcd will not start")
	refusedByEtcd(t, m.Dir)
}
