package backup_test

import (
	"maps"
	"os"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func TestSnapshotOfAServerWithOnlyV2Keys(t *testing.T) {
	t.Parallel()
	s, dir := server.Start(t, server.Options{}), newPath(t)
	server.Put(t, s.Endpoint, "/a", "1")
	file := saved(t, s)
	if out := pando(t, "restore", file, "--data-dir", dir); strings.Contains(out, "warning") {
		t.Errorf("the restore says %s", out)
	}
	restored := server.Start(t, server.Options{Dir: dir})
	if got := everything(t, connect(t, restored)); got["/a"] != "1" {
		t.Errorf("the restored server has %q", got)
	}
	if _, err := os.Stat(dir + "/member/snap/db"); err == nil {
		t.Error("the restore has opened the v3 API")
	}
}

func TestSnapshotHasBothAPIs(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "share /s", "set /only/v2 1")
	want, file := fillBoth(t, s), saved(t, s)
	want.inspectedIn(t, file)

	clitest.Run(t, s, "rm -r /only", "rm --v3 /s/three", "undo /only --yes --from "+file, "undo --v3 /s --yes --from "+file)
	if got := everything(t, connect(t, s)); got["/only/v2"] != "1" || got["/s/three"] != "3" {
		t.Errorf("after the undo there are %q", got)
	}

	whole, err := os.ReadFile(file)
	must.Succeed(t, err, os.WriteFile(file, whole[:len(whole)-32], 0o600))
	dir := newPath(t)
	pando(t, "restore", file, "--data-dir", dir, "--skip-hash-check", "--bump-index", "0")
	want.servedBy(t, server.Options{Dir: dir})

	whole[len(whole)-100] ^= 1
	must.Succeed(t, os.WriteFile(file, whole, 0o600))
	refused(t, "does not match", "restore", file, "--data-dir", newPath(t))
}

// etcd's restore keeps only v3. Pando accepts the result once etcd has served it, but not before.
func TestEtcdRestoresASnapshotOfBothAPIs(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("etcd", "etcdctl"))
	t.Parallel()
	s := server.Start(t, server.Options{})
	whole, file := fillBoth(t, s), saved(t, s)
	want := both{v3: whole.v3}
	server.RealEtcdctl(t, "3", "snapshot", "status", file)
	o := server.Options{Dir: newPath(t), Peer: server.FreeAddr(t), Args: []string{"--enable-v2"}}
	server.RealEtcdctl(t, "3", "snapshot", "restore", file, "--data-dir", o.Dir,
		"--initial-cluster", "default=http://"+o.Peer, "--initial-advertise-peer-urls", "http://"+o.Peer)
	before := server.Checksums(t, o.Dir+"/member")
	const advice = "pando restore FILE"
	server.Launch(t, o).Exits(t, 1, advice)
	refused(t, advice, "restore", o.Dir, "--data-dir", newPath(t))
	refused(t, advice, "backup", "--data-dir", o.Dir, "--backup-dir", newPath(t))
	refused(t, advice, "migrate", "check", "--data-dir", o.Dir)
	if !maps.Equal(before, server.Checksums(t, o.Dir+"/member")) {
		t.Error("the refusal has changed the directory")
	}

	// If the file is lost, the database still has both APIs. Only its directory proves that they belong together.
	database, rescued, copied := o.Dir+"/member/snap/db", newPath(t), newPath(t)
	whole.inspectedIn(t, database)
	pando(t, "restore", database, "--data-dir", rescued, "--skip-hash-check", "--bump-index", "0")
	whole.servedBy(t, server.Options{Dir: rescued})
	leavesV2Out := func(database string) {
		t.Helper()
		const warning = "also has v2 data, which is left out"
		dir := newPath(t)
		clitest.Says(t, 0, []string{"inspect", database}, warning)
		clitest.Says(t, 0, []string{"restore", database, "--data-dir", dir, "--skip-hash-check"}, warning)
		want.servedBy(t, server.Options{Dir: dir})
	}
	must.Succeed(t, os.WriteFile(copied, must.Read(t, database), 0o600))
	leavesV2Out(copied)

	o.Binary = "etcd"
	etcd := want.servedBy(t, o)
	must.Succeed(t, errOf(content.Connect(t, etcd.Endpoint).Put(t.Context(), "later", "1")))
	want = readBoth(t, etcd)
	_ = etcd.Stop() // etcd ends by the signal
	want.inspectedIn(t, database)
	leavesV2Out(database)
	pando(t, "restore", o.Dir, "--data-dir", newPath(t))
	o.Binary = ""
	want.servedBy(t, o)
}
