package backup_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/internal/backup"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// saved returns a file of `etcdctl snapshot save`.
func saved(t *testing.T, s *server.Server) string {
	t.Helper()
	file := newPath(t)
	must.Output(t, server.Etcdctl(t, "--endpoints", s.Endpoint, "snapshot", "save", file))
	return file
}

// TestClusterOfEtcdSnapshot: members that are restored from one file, each by itself, are equal.
func TestClusterOfEtcdSnapshot(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	before, file, ctx := fillBoth(t, s).v3, saved(t, s), t.Context()
	restored := cluster.New(t, cluster.Options{Size: 3, Direct: true})
	members := restored.Members()
	for i, m := range members {
		args := []string{"restore", file, "--data-dir", m.Dir, "--bump-revision", "1000", "--mark-compacted"}
		if i > 0 { // the first one learns its cluster when it starts
			args = append(args, "--name", m.Name, "--initial-cluster", restored.InitialCluster(), "--initial-cluster-token", cluster.Token)
		}
		pando(t, args...)
	}
	restored.StartAll()
	put, err := content.Connect(t, members[0].Endpoint).Put(ctx, "new", "1")
	if err != nil || put.Header.Revision != before.Revision+1001 {
		t.Fatalf("%v, %v; the revision was %d", put, err, before.Revision)
	}
	hashes := map[uint32]bool{}
	for _, m := range members {
		c := content.Connect(t, m.Endpoint)
		if all, err := c.Get(ctx, "", clientv3.WithPrefix()); err != nil || len(all.Kvs) != len(before.Keys)+1 {
			t.Fatalf("%v, %v; there were %d keys", all, err, len(before.Keys))
		}
		if w := <-c.Watch(ctx, "k", clientv3.WithRev(before.Revision)); !errors.Is(w.Err(), rpctypes.ErrCompacted) {
			t.Errorf("a watch from before the jump: %v", w.Err())
		}
		hash, err := c.HashKV(ctx, m.Endpoint, put.Header.Revision)
		must.Succeed(t, err)
		hashes[hash.Hash] = true
	}
	if len(hashes) != 1 {
		t.Errorf("the members have the hashes %v", hashes)
	}
}

// TestRevisionOfBackupWithoutV3: clients may know revisions that were made after the backup.
func TestRevisionOfBackupWithoutV3(t *testing.T) {
	t.Parallel()
	s, file, dir := server.Start(t, server.Options{}), newPath(t), newPath(t)
	server.Put(t, s.Endpoint, "/a", "1")
	pando(t, "--endpoints", s.Endpoint, "backup", file)
	refused(t, "go together", "restore", file, "--data-dir", dir, "--bump-revision", "1000")
	pando(t, "restore", file, "--data-dir", dir, "--bump-revision", "1000", "--mark-compacted")
	s = server.Start(t, server.Options{Dir: dir})
	if put, err := content.Connect(t, s.Endpoint).Put(t.Context(), "k", "v"); err != nil || put.Header.Revision != 1002 {
		t.Errorf("%v, %v", put, err)
	}
	if got := everything(t, connect(t, s)); len(got) != 1 {
		t.Errorf("v2 has %q", got)
	}
}

// TestSnapshotInPlaceOfDatabase: etcd's old recipe is refused with a command that works.
func TestSnapshotInPlaceOfDatabase(t *testing.T) {
	t.Parallel()
	s, dir, restored := server.Start(t, server.Options{}), t.TempDir(), newPath(t)
	want, database := fillBoth(t, s), filepath.Join(dir, "member", "snap", "db")
	must.Succeed(t, os.MkdirAll(filepath.Dir(database), 0o700), os.Rename(saved(t, s), database))
	advice := []string{"restore", database, "--skip-hash-check", "--data-dir"}
	server.Launch(t, server.Options{Dir: dir, Args: force}).Exits(t, 1, "pando "+strings.Join(advice, " "), "failed to join")
	pando(t, append(advice, restored, "--bump-index", "0")...)
	want.servedBy(t, server.Options{Dir: restored})
}

// TestDamagedEtcdSnapshot: no cut and no changed byte gets past the hash, and none causes a panic where
// there is no hash.
func TestDamagedEtcdSnapshot(t *testing.T) {
	need.Long(t)
	need.NoRaceDetector(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	fillBoth(t, s)
	file := saved(t, s)
	whole, err := os.ReadFile(file)
	must.Succeed(t, err)
	try := func(data []byte) (inspected, restored error) {
		must.Succeed(t, os.WriteFile(file, data, 0o600))
		_, inspected = backup.InspectNamed(file, backup.Visitor{})
		return inspected, (&backup.Restore{File: file, DataDir: newPath(t)}).Run()
	}
	for _, size := range []int{0, 19, 20, 32, 512 + 32, 4096, 8192, 8192 + 32, len(whole) - 33, len(whole) - 16, len(whole) - 1} {
		if inspected, restored := try(whole[:size]); inspected == nil || restored == nil {
			t.Errorf("%d of %d bytes: inspect: %v; restore: %v", size, len(whole), inspected, restored)
		}
	}
	pages := bytes.Index(whole, []byte("pando:v2"))/4096 + 1 // and the first of the appendix
	seed := seeds.Of(t)
	random := rand.New(rand.NewPCG(seed, 0))
	for range 200 {
		at := random.IntN(pages)*4096 + random.IntN(128) // where a page describes itself
		flip := byte(1 + random.IntN(255))
		whole[at] ^= flip
		if inspected, restored := try(whole); inspected == nil || restored == nil {
			t.Errorf("byte %d: inspect: %v; restore: %v", at, inspected, restored)
		}
		_, _ = try(whole[:len(whole)-32])
		whole[at] ^= flip
	}
}
