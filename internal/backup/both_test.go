package backup_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/clitest"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

var force = []string{"--force-new-cluster"}

func errOf[T any](_ T, err error) error { return err }

func newPath(t *testing.T) string { return filepath.Join(t.TempDir(), "new") }

// refused runs the client, which has to fail with that text.
func refused(t *testing.T, text string, args ...string) {
	t.Helper()
	if out, err := exec.Command(server.Build(t), args...).CombinedOutput(); err == nil || !strings.Contains(string(out), text) {
		t.Errorf("pando %s: %v, %s; want %q", args, err, out, text)
	}
}

// both is what a server has in its two APIs.
type both struct {
	v2 map[string]string
	v3 content.V3
}

func readBoth(t *testing.T, s *server.Server) both {
	return both{everything(t, connect(t, s)), content.ReadV3(t, s.Endpoint, 1)}
}

// fillBoth writes to both APIs, also below /s.
func fillBoth(t *testing.T, s *server.Server) both {
	t.Helper()
	content.FillV3(t, s.Endpoint, rand.New(rand.NewPCG(1, 2)), 30)
	server.Put(t, s.Endpoint, "/s/two", "2")
	must.Succeed(t, errOf(content.Connect(t, s.Endpoint).Put(t.Context(), "/s/three", "3")))
	return readBoth(t, s)
}

// servedBy starts a server, which has to have exactly these keys.
func (want both) servedBy(t *testing.T, o server.Options) *server.Server {
	t.Helper()
	s := server.Start(t, o)
	got := readBoth(t, s)
	if d := want.v3.Differs(got.v3); d != "" || !maps.Equal(got.v2, want.v2) {
		t.Fatalf("v2 has %q, want %q; v3: %s", got.v2, want.v2, d)
	}
	return s
}

func (want both) inspectedIn(t *testing.T, name string) {
	t.Helper()
	out := pando(t, "inspect", name)
	for _, text := range []string{
		fmt.Sprintf(" keys=%d bytes", len(want.v2)),
		fmt.Sprintf("\nv3: revision=%d keys=%d ", want.v3.Revision, len(want.v3.Keys)),
	} {
		if !strings.Contains(out, text) {
			t.Errorf("inspect says %s; want %q", out, text)
		}
	}
}

// TestBothAPIsOffline: the tools read both APIs in what this version, the last release and etcd wrote.
func TestBothAPIsOffline(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for _, name := range []string{"pando", "release", "etcd"} {
		t.Run(name, func(t *testing.T) {
			o := server.Options{Args: []string{"--enable-v2", "--snapshot-count", "25"}}
			switch name {
			case "release":
				o.Binary = server.Release(t, "1.0.0")
			case "etcd":
				need.Test(t, need.Program("etcd"))
				o.Binary = "etcd"
			}
			s := server.Start(t, o)
			if name != "etcd" {
				must.Succeed(t, connect(t, s).Share(t.Context(), "/s", ""))
			}
			want := fillBoth(t, s)
			running, killed := newPath(t), newPath(t)
			pando(t, "backup", "--data-dir", s.Dir, "--backup-dir", running)
			if name != "etcd" {
				file, restored := newPath(t), newPath(t)
				pando(t, "--endpoints", s.Endpoint, "backup", file)
				want.inspectedIn(t, file)
				pando(t, "restore", file, "--data-dir", restored, "--bump-index", "0")
				want.servedBy(t, server.Options{Dir: restored})
			}
			refused(t, "its member is running", "restore", s.Dir, "--data-dir", newPath(t))
			s.Kill()
			database := filepath.Join(s.Dir, "member", "snap", "db")
			before, err := os.ReadFile(database)
			must.Succeed(t, err)
			want.inspectedIn(t, s.Dir)
			pando(t, "backup", "--with-v3", "--data-dir", s.Dir, "--backup-dir", killed)
			restored := newPath(t)
			pando(t, "restore", s.Dir, "--data-dir", restored, "--bump-index", "0")
			want.servedBy(t, server.Options{Dir: restored})
			if after, _ := os.ReadFile(database); string(after) != string(before) {
				t.Error("the original database has changed")
			}
			want.servedBy(t, server.Options{Dir: running, Args: force})
			want.servedBy(t, server.Options{Dir: killed, Binary: o.Binary, Args: append(o.Args, force...)})

			must.Succeed(t, os.Truncate(database, 3*int64(os.Getpagesize())))
			to := newPath(t)
			refused(t, "damaged: "+database, "backup", "--data-dir", s.Dir, "--backup-dir", to)
			refused(t, "damaged: "+database, "restore", s.Dir, "--data-dir", to)
			if left, _ := os.ReadDir(to); len(left) > 0 {
				t.Errorf("a failed copy has left %v", left)
			}
			must.Succeed(t, os.Remove(database))
			out, _ := exec.Command(server.Build(t), "backup", "--data-dir", s.Dir, "--backup-dir", to).CombinedOutput()
			if !strings.Contains(string(out), "v3 API") {
				t.Errorf("without a database it says %q", out)
			}
		})
	}
}

// TestCopyUnderV3Writes: a copy of a server that takes shared writes has all that were acknowledged
// before, in both APIs.
func TestCopyUnderV3Writes(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--snapshot-count", "500"}})
	must.Succeed(t, connect(t, s).Share(t.Context(), "/s", ""))
	c := content.Connect(t, s.Endpoint)
	ctx, stop := context.WithCancel(t.Context())
	var written atomic.Int64
	var writer sync.WaitGroup
	// Large values make the file too long to be read between two commits, which each lease forces.
	for range 4 {
		must.Succeed(t, errOf(c.Put(ctx, "/s/0", strings.Repeat("x", 1<<20))))
	}
	writer.Go(func() {
		for errOf(c.Put(ctx, fmt.Sprint("/s/", written.Load()), strings.Repeat("x", 200))) == nil {
			written.Add(1)
			if lease, err := c.Grant(ctx, 600); err == nil {
				_, _ = c.Revoke(ctx, lease.ID) // it fails when the test ends
			}
		}
	})
	defer writer.Wait()
	defer stop()
	copies := map[string]int64{}
	for i := range int64(3) {
		server.Until(t, "more writes", func() bool { return written.Load() > 50*i })
		to := newPath(t)
		copies[to] = written.Load()
		pando(t, "backup", "--data-dir", s.Dir, "--backup-dir", to)
	}
	stop()
	for dir, least := range copies {
		got := readBoth(t, server.Start(t, server.Options{Dir: dir, Args: force}))
		if n := len(got.v3.Keys); int64(n) < least || n != len(got.v2) || int64(n) != got.v3.Revision-1-4 {
			t.Errorf("%d v3 keys at revision %d and %d v2 keys; want %d at least", n, got.v3.Revision, len(got.v2), least)
		}
	}
}

// TestCopyOfRemovedMember: the way that docs/reference/cluster.md prescribes keeps the v3 keys.
func TestCopyOfRemovedMember(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 2})
	leader := c.AwaitLeader()
	gone := c.Without(leader)[0]
	want := fillBoth(t, gone.Process())
	c.Remove(gone, leader)
	to := newPath(t)
	pando(t, "backup", "--data-dir", gone.Dir, "--backup-dir", to)
	want.servedBy(t, server.Options{Dir: to, Args: force})
}

// TestCopyByEtcdctl: its copy with --with-v3 is served, and takes new writes.
func TestCopyByEtcdctl(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("etcd", "etcdctl"))
	t.Parallel()
	copyOf := func(s *server.Server) string {
		must.Succeed(t, s.Stop())
		to := newPath(t)
		server.RealEtcdctl(t, "2", "backup", "--with-v3", "--data-dir", s.Dir, "--backup-dir", to)
		return to
	}
	for _, binary := range []string{"etcd", ""} {
		s := server.Start(t, server.Options{Binary: binary, Args: []string{"--enable-v2"}})
		want := fillBoth(t, s)
		must.Succeed(t, errOf(content.Connect(t, s.Endpoint).Put(t.Context(), "last", "1"))) // the database reaches the log's end
		want.v3 = content.ReadV3(t, s.Endpoint, 1)
		to := copyOf(s)
		if binary == "etcd" { // Pando may write further entries, which close the gap
			unforced := server.Launch(t, server.Options{Dir: copyOf(s)})
			unforced.AwaitLog(t, "once with --force-new-cluster")
			if !strings.Contains(unforced.Log(), "not among the members") { // which it says if there is no gap
				unforced.Exits(t, 1, "start it once with --force-new-cluster")
			}
			unforced.Kill()
		}
		s = want.servedBy(t, server.Options{Dir: to, Args: force})
		must.Succeed(t, errOf(content.Connect(t, s.Endpoint).Put(t.Context(), "new", "1")))
		want = readBoth(t, s)
		s.Kill()
		want.servedBy(t, server.Options{Dir: to})
	}
	s := server.Start(t, server.Options{})
	must.Succeed(t, connect(t, s).Share(t.Context(), "/s", ""))
	for _, key := range []string{"/s/a", "/b", "/c", "/d"} { // the log ends after the database
		server.Put(t, s.Endpoint, key, "1")
	}
	want := readBoth(t, s)
	s.Kill() // a clean stop takes a snapshot, which leaves nothing to replay
	to := newPath(t)
	server.RealEtcdctl(t, "2", "backup", "--with-v3", "--data-dir", s.Dir, "--backup-dir", to)
	server.Launch(t, server.Options{Dir: to, Args: force}).Exits(t, 1, "shared directories cannot be replayed")
	s = server.Start(t, server.Options{Dir: s.Dir})
	want.servedBy(t, server.Options{Dir: copyOf(s), Args: force})
}

// TestSharesInACopyByEtcdctl: without --with-v3 the copy has only v2's side, and its shares end.
// It is served only on request, because v3's passwords are gone. A write that the dropped entries have
// spoiled is named.
func TestSharesInACopyByEtcdctl(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("etcd", "etcdctl"))
	t.Parallel()
	s := server.Start(t, server.Options{})
	must.Succeed(t, connect(t, s).Share(t.Context(), "/s", ""))
	server.Put(t, s.Endpoint, "/s/a", "1")
	must.Succeed(t, s.Stop()) // which takes a snapshot
	s = server.Start(t, server.Options{Dir: s.Dir})
	must.Succeed(t, errOf(content.Connect(t, s.Endpoint).Put(t.Context(), "/s/b", "2")))
	first := server.Put(t, s.Endpoint, "/k", "first").Node.ModifiedIndex
	for _, key := range []string{"/k", "/stale"} {
		server.Put(t, s.Endpoint, "/stale", "x")
		server.Do(t, s.Endpoint, http.MethodPut, "/v2/keys"+key, "value", "last", "prevIndex", fmt.Sprint(first))
	}
	s.Kill()

	withV3, without, rescued := newPath(t), newPath(t), newPath(t)
	server.RealEtcdctl(t, "2", "backup", "--data-dir", s.Dir, "--backup-dir", without)
	server.RealEtcdctl(t, "2", "backup", "--with-v3", "--data-dir", s.Dir, "--backup-dir", withV3)
	server.Launch(t, server.Options{Dir: withV3, Args: force}).Exits(t, 1, "shared directories cannot be replayed")
	refused(t, "shared directories cannot be replayed", "backup", "--data-dir", withV3, "--backup-dir", newPath(t))
	server.RealEtcdctl(t, "2", "backup", "--data-dir", withV3, "--backup-dir", rescued)
	server.Launch(t, server.Options{Dir: without, Args: []string{"--enable-v2"}}).Exits(t, 1, "start it once with --force-new-cluster")
	for _, dir := range []string{without, rescued} {
		server.Launch(t, server.Options{Dir: dir, Args: force}).Exits(t, 1, "may have guarded the shared /s")
		s := server.Start(t, server.Options{Dir: dir, Args: append([]string{"--enable-v2"}, force...)})
		s.AwaitLog(t, "its shares cannot go on")
		s.AwaitLog(t, `"key": "/k"`)
		must.Succeed(t, s.Stop())
		if strings.Contains(s.Log(), "/stale") {
			t.Errorf("it names a write that the original has refused too:\n%s", s.Log())
		}
		s = server.Start(t, server.Options{Dir: dir})
		if shares, err := connect(t, s).Shares(t.Context()); err != nil || len(shares) > 0 {
			t.Errorf("shared: %q, %v", shares, err)
		}
		must.Succeed(t, connect(t, s).Share(t.Context(), "/s", ""))
		if r, err := content.Connect(t, s.Endpoint).Get(t.Context(), "/s/a"); err != nil || len(r.Kvs) != 1 {
			t.Errorf("shared again, v3 has %v, %v", r, err)
		}
	}
}

// The copy's indexes are lower than the original's, so a swap and a release no longer match their keys.
func TestCommandsNameTheWritesThatEtcdctlHasLost(t *testing.T) {
	need.Test(t, need.Program("etcd", "etcdctl"))
	t.Parallel()
	s := server.Start(t, server.Options{Binary: "etcd", Args: []string{"--enable-v2"}})
	for key, method := range map[string]string{"/release": http.MethodPut, "/lock": http.MethodDelete} {
		index := server.Put(t, s.Endpoint, key, "v1").Node.ModifiedIndex
		if a := server.Do(t, s.Endpoint, method, fmt.Sprint("/v2/keys", key, "?value=v2&prevIndex=", index)); !a.OK() {
			t.Fatal(a)
		}
	}
	server.Put(t, s.Endpoint, "/last", "1") // the log now shows that the writes above are committed
	s.Kill()
	copied := newPath(t)
	server.RealEtcdctl(t, "2", "backup", "--data-dir", s.Dir, "--backup-dir", copied)
	for _, command := range []string{"inspect DIR", "restore DIR --data-dir NEW", "backup --data-dir DIR --backup-dir NEW"} {
		on := func(dir string) []string {
			return strings.Fields(strings.NewReplacer("DIR", dir, "NEW", newPath(t)).Replace(command))
		}
		clitest.Says(t, 0, on(copied), "warning: a write with prevIndex may be lost", `"/release"`, `"/lock"`)
		if out := server.Pando(t, on(s.Dir)...); strings.Contains(out, "warning") {
			t.Errorf("%s warns of the original:\n%s", command, out)
		}
	}
}

// TestEtcdSnapshot: a file of `etcdctl snapshot save` is inspected and restored, if it is whole.
func TestEtcdSnapshot(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("etcd", "etcdctl"))
	t.Parallel()
	for _, binary := range []string{"etcd", ""} {
		s := server.Start(t, server.Options{Binary: binary, Args: []string{"--enable-v2"}})
		file, empty, dir := newPath(t), newPath(t), newPath(t)
		server.RealEtcdctl(t, "3", "--endpoints", s.Endpoint, "snapshot", "save", file)
		pando(t, "restore", file, "--data-dir", empty, "--bump-index", "0")
		fillBoth(t, server.Start(t, server.Options{Dir: empty}))

		want := both{v3: fillBoth(t, s).v3}
		if binary == "" { // without v2 keys, Pando's file has etcd's form
			server.Do(t, s.Endpoint, http.MethodDelete, "/v2/keys/s?recursive=true")
		}
		server.RealEtcdctl(t, "3", "--endpoints", s.Endpoint, "snapshot", "save", file)
		want.inspectedIn(t, file)
		pando(t, "restore", file, "--data-dir", dir, "--bump-index", "0")
		must.Succeed(t, want.servedBy(t, server.Options{Dir: dir}).Stop())
		must.Succeed(t, want.servedBy(t, server.Options{Dir: dir, Binary: "etcd", Args: []string{"--enable-v2"}}).Stop())

		database := filepath.Join(dir, "member", "snap", "db")
		bare, err := os.ReadFile(database)
		must.Succeed(t, err, os.WriteFile(database, append(bare, 0, 0, 0), 0o600))
		want.inspectedIn(t, database)
		undecodable := strings.ReplaceAll(string(bare), "\x08/s/three", "\x7f/s/three")
		must.Succeed(t, os.WriteFile(database, []byte(undecodable), 0o600))
		refused(t, "damaged", "inspect", dir)
		refused(t, "damaged", "restore", database, "--data-dir", newPath(t), "--skip-hash-check")

		whole, err := os.ReadFile(file)
		must.Succeed(t, err, os.WriteFile(file, whole[:len(whole)-32], 0o600))
		refused(t, "--skip-hash-check", "restore", file, "--data-dir", newPath(t))
		pando(t, "restore", file, "--data-dir", newPath(t), "--skip-hash-check")
		whole[len(whole)/2] ^= 1
		must.Succeed(t, os.WriteFile(file, whole, 0o600))
		refused(t, "does not match", "restore", file, "--data-dir", newPath(t))
		refused(t, "does not match", "inspect", file)
	}
}

// TestBumpedRevision: v3's revision jumps with the index, once, and earlier ones count as compacted.
func TestBumpedRevision(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	before, file, ctx := fillBoth(t, s).v3, newPath(t), t.Context()
	pando(t, "--endpoints", s.Endpoint, "backup", file)
	refused(t, "cannot be raised", "restore", file, "--data-dir", newPath(t), "--bump-index", "9223372036854775807")
	peer := server.FreeAddr(t)
	for _, members := range [][]string{nil, {"--initial-cluster", "default=http://" + peer}} {
		o := server.Options{Dir: newPath(t), Peer: peer}
		pando(t, append([]string{"restore", file, "--data-dir", o.Dir, "--bump-index", "1000"}, members...)...)
		for round := range int64(2) {
			s := server.Start(t, o)
			c := content.Connect(t, s.Endpoint)
			all, err := c.Get(ctx, "", clientv3.WithPrefix())
			if err != nil || all.Header.Revision != before.Revision+1000+round || len(all.Kvs) != len(before.Keys) {
				t.Fatalf("%v, %v; before: revision %d, %d keys", all, err, before.Revision, len(before.Keys))
			}
			if w := <-c.Watch(ctx, "k", clientv3.WithRev(before.Revision+5)); !errors.Is(w.Err(), rpctypes.ErrCompacted) {
				t.Errorf("a watch from a lost revision: %v", w.Err())
			}
			must.Succeed(t, errOf(c.Put(ctx, "/s/three", "again")), errOf(c.Compact(ctx, all.Header.Revision+1, clientv3.WithCompactPhysical())))
			s.Kill()
		}
	}
}

// TestDumpOfV3: requests are shown without secrets, and --key finds all that may write a key.
func TestDumpOfV3(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}})
	c, ctx := content.Connect(t, s.Endpoint), t.Context()
	lease, err := c.Grant(ctx, 600)
	must.Succeed(t, err)
	nested := clientv3.OpTxn(nil, nil, []clientv3.Op{clientv3.OpPut("/a/nested", "2")})
	must.Succeed(t, errOf(c.Put(ctx, "/a/b", "1", clientv3.WithLease(lease.ID))), errOf(c.Put(ctx, "/ab", "\x1b")),
		errOf(c.Put(ctx, "bare/k", "")), errOf(c.Txn(ctx).Then(nested).Commit()), errOf(c.Revoke(ctx, lease.ID)),
		errOf(c.Delete(ctx, "/", clientv3.WithPrefix())), errOf(c.Delete(ctx, "/b", clientv3.WithFromKey())),
		errOf(c.UserAdd(ctx, "root", "secret")), errOf(c.UserGrantRole(ctx, "root", "root")),
		errOf(c.AuthEnable(ctx)), errOf(c.Authenticate(ctx, "root", "secret")))
	all := pando(t, "dump-log", s.Dir)
	for _, want := range []string{
		`method=put key="/ab" value="\x1b"`,
		`method=txn success={request_txn={failure={request_put={key="/a/nested" value="2"}}}}`,
		`method=auth_user_add name="root" password=(not shown) options={} hashedPassword=(not shown)`,
		`method=authenticate name="root" simple_token=(not shown)`,
	} {
		if !strings.Contains(all, want+"\n") {
			t.Errorf("no %s in\n%s", want, all)
		}
	}
	for key, want := range map[string]int{"/a": 4, "/a/b": 3, "/a/nested": 2, "/ab": 2, "bare": 3, "/c": 2} {
		if out := pando(t, "dump-log", s.Dir, "--key", key); strings.Count(out, "method=") != want {
			t.Errorf("--key %s, want %d entries:\n%s", key, want, out)
		}
	}
}
