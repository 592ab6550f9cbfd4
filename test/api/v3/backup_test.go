package v3

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// everything is everything that a client of the v3 API sees.
func everything(t *testing.T, c *clientv3.Client) string {
	t.Helper()
	ctx := server.Context(t)
	all, err := c.Get(ctx, "", clientv3.WithPrefix())
	if err != nil {
		t.Fatal(err)
	}
	sum, err := c.HashKV(ctx, c.Endpoints()[0], 0)
	if err != nil {
		t.Fatal(err)
	}
	leases, err := c.Leases(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%v revision %d hash %d leases %v", all.Kvs, all.Header.Revision, sum.Hash, leases.Leases)
}

// TestBackupHasBothAPIs: one file has the keys of both APIs as of one moment, and makes one server or a cluster.
func TestBackupHasBothAPIs(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := start(t, "")
	c := connect(t, s)
	lease, err := c.Grant(t.Context(), 3600)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		if _, err := c.Put(t.Context(), fmt.Sprint("k", i%10), strings.Repeat("x", i), clientv3.WithLease(lease.ID)); err != nil {
			t.Fatal(err)
		}
	}
	server.Put(t, s.Endpoint, "/v2", "too")
	file := filepath.Join(t.TempDir(), "saved")
	if said := server.Pando(t, "backup", "--endpoints", s.Endpoint, file); !strings.Contains(said, " v3-bytes=") {
		t.Errorf("it said %s", said)
	}
	want := everything(t, c)
	if _, err := c.Put(t.Context(), "later", "1"); err != nil {
		t.Fatal(err)
	}

	check := func(s *server.Server) {
		t.Helper()
		if got := everything(t, connect(t, s)); got != want {
			t.Errorf("restored\n%s\ninstead of\n%s", got, want)
		}
		if a := server.Do(t, s.Endpoint, "GET", "/v2/keys/v2"); a.Node == nil || a.Node.Value != "too" {
			t.Errorf("the v2 key is %v", a)
		}
	}
	dir := filepath.Join(t.TempDir(), "one")
	server.Pando(t, "restore", file, "--data-dir", dir, "--bump-index", "0")
	one := start(t, dir)
	check(one)
	one.Kill()
	check(start(t, dir))

	restored := cluster.New(t, cluster.Options{Size: 3, Direct: true, Args: []string{"--enable-v3"}})
	restored.Restore(file, "--bump-index", "0")
	for _, m := range restored.Members() {
		check(m.Process())
	}

	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	whole[len(whole)-100] ^= 1
	if err := os.WriteFile(file, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	damaged := exec.CommandContext(t.Context(), server.Build(t), "restore", file, "--data-dir", filepath.Join(t.TempDir(), "x"))
	if said, err := damaged.CombinedOutput(); err == nil || !strings.Contains(string(said), "crc") {
		t.Errorf("a damaged database was restored: %v, %s", err, said)
	}
}
