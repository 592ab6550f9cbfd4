//go:build long

package etcd34

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// barred reports whether a segment's header has the snapshot record at which etcd 3.5 ends
// (docs/dev/spec/data-directory.md, section 1).
func barred(t *testing.T, dir string) bool {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "member", "wal", "*.wal"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		before, _, found := bytes.Cut(b[:512], []byte("\x1a\x06\x08\x00\x10\x00\x18\x00"))
		if found && bytes.Contains(before[len(before)-8:], []byte("\x08\x05\x10")) {
			return true
		}
	}
	return false
}

// TestOnlyEtcd35IsLockedOutWithoutADatabase: 3.5 would skip the directory's new TTL, count one
// index less, and so lose the last write.
func TestOnlyEtcd35IsLockedOutWithoutADatabase(t *testing.T) {
	t.Parallel()
	t.Run("without etcd 3.5", func(t *testing.T) { lockOut35(t, "") })
	t.Run("with etcd 3.5", func(t *testing.T) { lockOut35(t, need.Etcd35(t)) })
}

func lockOut35(t *testing.T, etcd35 string) {
	s := server.Start(t, server.Options{})
	put := func(key string, form ...string) {
		t.Helper()
		if a := server.Do(t, s.Endpoint, http.MethodPut, "/v2/keys"+key, form...); !a.OK() {
			t.Fatal(a)
		}
	}
	whole := func(binary string) *server.Server {
		t.Helper()
		there := server.Start(t, server.Options{Binary: binary, Dir: s.Dir, Args: v2})
		if a := server.Do(t, there.Endpoint, http.MethodGet, "/v2/keys/k"); !a.OK() || a.Node.Value != "last" {
			t.Errorf("%q serves %v", binary, a)
		}
		return there
	}
	put("/d", "dir", "true", "ttl", "5000")
	if barred(t, s.Dir) {
		t.Fatal("etcd 3.5 is locked out of a log that it can replay")
	}
	put("/d", "prevExist", "true", "ttl", "9000")
	put("/k", "value", "last", "prevIndex", fmt.Sprint(server.Put(t, s.Endpoint, "/k", "first").Node.ModifiedIndex))
	s.Kill()
	if !barred(t, s.Dir) {
		t.Fatal("etcd 3.5 is not locked out")
	}
	copied := filepath.Join(t.TempDir(), "copy")
	server.Pando(t, "backup", "--data-dir", s.Dir, "--backup-dir", copied)
	if !barred(t, copied) {
		t.Error("etcd 3.5 is not locked out of a copy")
	}
	stop(t, whole(etcd))
	if etcd35 != "" {
		server.Launch(t, server.Options{Binary: etcd35, Dir: s.Dir, Args: v2}).Exits(t, 2, "for field ConfState")
	}

	again := whole("")
	if _, err := content.Connect(t, again.Endpoint).Put(t.Context(), "x", "1"); err != nil {
		t.Fatal(err)
	}
	stop(t, again)
	if barred(t, s.Dir) {
		t.Error("etcd 3.5 is still locked out")
	}
	stop(t, whole(cmp.Or(etcd35, etcd)))
}

// TestEtcdTriedOnOneMember: it leaves an empty database there, which the others do not have.
func TestEtcdTriedOnOneMember(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	tried := c.Members()[0]
	tried.MustPut("/k", "v")
	c.KillAll()
	there := server.Launch(t, server.Options{Binary: etcd, Dir: tried.Dir, Args: v2})
	there.AwaitLog(t, "is starting a new election")
	there.Kill()
	c.StartAll()
	if _, err := content.Connect(t, tried.Endpoint).Put(t.Context(), "x", "1"); err != nil {
		t.Fatal(err)
	}
	for _, m := range c.Members() {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if r, err := content.Connect(t, m.Endpoint).Get(ctx, "x"); err != nil || len(r.Kvs) != 1 {
			c.Fatalf("%s: %v, %v", m.Name, r, err)
		}
	}
}

// TestEtcdTriedBesideEtcd2: that database is no reason to open the v3 API, which would end etcd 2.3.
func TestEtcdTriedBesideEtcd2(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Options{Size: 3, Binary: cluster.Chosen(t)})
	tried, old := c.Members()[0], c.Members()[1]
	old.Become(cluster.At(t, need.Etcd238(t)))
	c.StartAll()
	tried.MustPut("/k", "v")
	tried.Kill()
	there := server.Launch(t, server.Options{Binary: etcd, Dir: tried.Dir, Args: v2})
	there.AwaitLog(t, "is starting a new election")
	there.Kill()
	tried.Start()
	if _, err := content.Connect(t, tried.Endpoint).Put(t.Context(), "x", "1"); err == nil || !strings.Contains(err.Error(), "not capable") {
		t.Errorf("a v3 put: %v", err)
	}
	c.Members()[2].Kill() // the quorum needs both of the others
	c.Await("to write", cluster.Patience, func() error { _, err := old.Put("/k", "later"); return err })
}
