package backup_test

import (
	"maps"
	"net/http"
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
		clitest.Says(t, 0, []string{"restore", database, "--data-dir", dir, "--skip-hash-check", "--bump-index", "0"}, warning)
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

// Without v2 keys, etcd's tools can restore a snapshot for Pando, unless that would open the v2 API.
func TestEtcdRestoresASnapshotWithOnlyV2Users(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("etcdctl"))
	t.Parallel()
	for name, c := range map[string]struct {
		v2Passwords, v3Passwords bool
		args                     []string
		refused                  bool
	}{
		"a leftover user":        {args: []string{"--enable-v2"}},
		"passwords in both APIs": {v2Passwords: true, v3Passwords: true},
		"v2 is always on":        {v2Passwords: true, v3Passwords: true, args: []string{"--enable-v2"}, refused: true},
		"passwords only in v2":   {v2Passwords: true, refused: true},
	} {
		t.Run(name, func(t *testing.T) {
			s, ctx, file := server.Start(t, server.Options{Args: append(c.args, "--bcrypt-cost=4")}), t.Context(), newPath(t)
			v2, v3 := clitest.ClientOf(t, s), content.Connect(t, s.Endpoint)
			must.Succeed(t, errOf(v3.UserAdd(ctx, "root", "pw")), errOf(v3.UserGrantRole(ctx, "root", "root")), v2.AddUser(ctx, "root", "pw"))
			if c.v2Passwords {
				must.Succeed(t, v2.EnableAuth(ctx))
			}
			if c.v3Passwords {
				server.RealEtcdctl(t, "3", "--endpoints", s.Endpoint, "--user=root:pw", "auth", "enable")
			}
			must.Output(t, server.Etcdctl(t, "--endpoints", s.Endpoint, "--user=root:pw", "snapshot", "save", file))
			o := server.Options{Dir: newPath(t), Peer: server.FreeAddr(t), Args: c.args}
			server.RealEtcdctl(t, "3", "snapshot", "restore", file, "--data-dir", o.Dir,
				"--initial-cluster", "default=http://"+o.Peer, "--initial-advertise-peer-urls", "http://"+o.Peer)
			if c.refused {
				server.Launch(t, o).Exits(t, 1, "pando restore FILE")
				return
			}
			_, err := server.FetchOK(http.DefaultClient, "GET", server.Start(t, o).Endpoint+"/v2/keys/", "")
			if (err != nil) != c.v2Passwords {
				t.Errorf("a v2 request without a login: %v", err)
			}
		})
	}
}
