//go:build long

package backup_test

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pando/internal/host/fsys"
	"pando/raft/wal"
	"pando/test/harness/cluster"
	"pando/test/harness/fixtures"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// restoreDir restores a directory, which has to stay as it is, and returns the new one.
func restoreDir(t *testing.T, dir string, flags ...string) string {
	t.Helper()
	before, to := server.Checksums(t, dir), newPath(t)
	pando(t, append([]string{"restore", dir, "--data-dir", to, "--bump-index", "0"}, flags...)...)
	if !maps.Equal(before, server.Checksums(t, dir)) {
		t.Errorf("%s has changed", dir)
	}
	return to
}

// TestRestoreFollower: a follower has written entries, and died before it heard of their commit.
func TestRestoreFollower(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 2})
	leader := c.AwaitLeader()
	follower, s := c.Without(leader)[0], leader.Process()
	must.Succeed(t, connect(t, s).Share(t.Context(), "/s", ""))
	early := newPath(t)
	content.ReadV3(t, follower.Endpoint, 2) // revision 1 has no event that could end the watch
	pando(t, "backup", "--data-dir", follower.Dir, "--backup-dir", early)
	want := fillBoth(t, s)
	follower.Kill()
	leader.Kill()
	want.servedBy(t, server.Options{Dir: restoreDir(t, follower.Dir)})

	// The early copy gets the later entries, and keeps its commit index and its database.
	whole, err := wal.Look(fsys.OS, filepath.Join(follower.Dir, "member", "wal"), wal.Position{}, wal.Options{})
	must.Succeed(t, err)
	part, err := wal.Look(fsys.OS, filepath.Join(early, "member", "wal"), wal.Position{}, wal.Options{})
	must.Succeed(t, err)
	later := whole.Replay.Entries[len(part.Replay.Entries):]
	w, err := part.Open()
	must.Succeed(t, err)
	must.Succeed(t, w.Append(wal.Batch{Entries: later, Sync: true}), w.Close(), whole.Close())
	last := later[len(later)-1]
	if out := pando(t, "inspect", early); !strings.Contains(out, " keys=0 ") ||
		!strings.Contains(out, fmt.Sprintf("the log ends at term %d, entry %d\n", last.Term, last.Index)) {
		t.Errorf("inspect says %s", out)
	}
	s = want.servedBy(t, server.Options{Dir: restoreDir(t, early)})
	must.Succeed(t, errOf(content.Connect(t, s.Endpoint).Put(t.Context(), "/s/new", "1")))
	if want = readBoth(t, s); len(want.v2) != 3 {
		t.Errorf("the share has %q", want.v2)
	}
	s.Kill()
	want.servedBy(t, server.Options{Dir: s.Dir})
}

func TestRestoreFindsTheLog(t *testing.T) {
	t.Parallel()
	log, moved := newPath(t), newPath(t)
	s := server.Start(t, server.Options{Args: []string{"--wal-dir", log, "--snapshot-count", "10"}})
	want := fillBoth(t, s)
	refused(t, "its member is running", "restore", s.Dir, "--data-dir", newPath(t))
	s.AwaitLog(t, "snapshot written")
	must.Succeed(t, s.Stop())
	unstarted := restoreDir(t, s.Dir+"/member/", "--initial-advertise-peer-urls", s.Peer) // a snapshot, and no entry
	want.servedBy(t, server.Options{Dir: restoreDir(t, unstarted)})

	other := server.Start(t, server.Options{})
	other.Kill()
	must.Succeed(t, os.Rename(log, moved))
	refused(t, "--from-wal-dir", "restore", s.Dir, "--data-dir", newPath(t))
	refused(t, "belongs to member", "restore", s.Dir, "--data-dir", newPath(t), "--from-wal-dir", other.Dir+"/member/wal")
	refused(t, "belongs to member", "backup", "--data-dir", s.Dir, "--backup-dir", newPath(t), "--wal-dir", other.Dir+"/member/wal")
	refused(t, "is not empty", "restore", other.Dir, "--data-dir", other.Dir)
	refused(t, "or the file of a backup", "restore", t.TempDir(), "--data-dir", newPath(t))
	snapshots, err := filepath.Glob(s.Dir + "/member/snap/*.snap")
	must.Succeed(t, err, os.Truncate(snapshots[len(snapshots)-1], 20))
	want.servedBy(t, server.Options{Dir: restoreDir(t, s.Dir, "--from-wal-dir", moved)})
}

func TestReadersFindTheLog(t *testing.T) {
	t.Parallel()
	log, moved, copied := newPath(t), newPath(t), newPath(t)
	s := server.Start(t, server.Options{Args: []string{"--wal-dir", log}})
	want := fillBoth(t, s)
	pando(t, "backup", "--data-dir", s.Dir, "--backup-dir", copied)
	want.servedBy(t, server.Options{Dir: copied, Args: force})
	must.Succeed(t, s.Stop())
	readers := []string{"inspect", "dump-log"}
	// inspect replays into a copy of the database, whose size depends on when its commits fall.
	sizes := regexp.MustCompile(`bytes=\d+`)
	for _, reader := range readers {
		got, want := pando(t, reader, s.Dir), pando(t, reader, s.Dir, "--wal-dir", log)
		if sizes.ReplaceAllString(got, "") != sizes.ReplaceAllString(want, "") {
			t.Errorf("%s prints\n%s\nand with --wal-dir\n%s", reader, got, want)
		}
	}

	must.Succeed(t, os.Rename(log, moved))
	for _, reader := range readers {
		refused(t, log+" holds no log", reader, s.Dir)
		pando(t, reader, s.Dir, "--wal-dir", moved)
	}
	server.Start(t, server.Options{Name: "other", Args: []string{"--wal-dir", log, "--initial-cluster-token", "other"}})
	for _, reader := range readers {
		refused(t, log, reader, s.Dir)
	}
}

// TestRestoreEtcdsDirectories: a restore serves the keys that a takeover does.
func TestRestoreEtcdsDirectories(t *testing.T) {
	t.Parallel()
	for archive, variant := range map[string]string{fixtures.Etcd238: "torn", fixtures.Etcd34: "nosnap", fixtures.Etcd35: "snap"} {
		dir := filepath.Join(fixtures.Unpack(t, archive), variant)
		got := everything(t, connect(t, server.Start(t, server.Options{Dir: restoreDir(t, dir)})))
		want := everything(t, connect(t, server.Start(t, server.Options{Dir: dir, Name: "node0"})))
		if len(want) == 0 || !maps.Equal(got, want) {
			t.Errorf("%s: %q, want %q", archive, got, want)
		}
	}
}

// TestRestoreKeepsV2Closed: the passwords of an etcd 3 do not guard v2, which it did not serve.
func TestRestoreKeepsV2Closed(t *testing.T) {
	need.Test(t, need.Program("etcd"))
	t.Parallel()
	s := server.Start(t, server.Options{Binary: "etcd", Args: []string{"--enable-v2"}})
	c, ctx := content.Connect(t, s.Endpoint), t.Context()
	s.AwaitLog(t, "enabled capabilities for version")
	must.Succeed(t, errOf(c.UserAdd(ctx, "root", "p")), errOf(c.UserGrantRole(ctx, "root", "root")), errOf(c.AuthEnable(ctx)))
	s.Kill()
	s = server.Launch(t, server.Options{Dir: restoreDir(t, s.Dir), Client: server.FreeAddr(t)})
	s.AwaitLog(t, "ready to serve client requests")
	resp, err := http.Get(s.Endpoint + "/v2/keys/")
	must.Succeed(t, err)
	if resp.Body.Close(); resp.StatusCode != http.StatusNotFound {
		t.Errorf("v2 answers %s", resp.Status)
	}
}

func TestPackedBackupsAndPipes(t *testing.T) {
	need.Test(t, need.Program("bash", "gzip", "tar"))
	t.Parallel()
	s, dir := server.Start(t, server.Options{}), t.TempDir()
	want := fillBoth(t, s)
	pando(t, "--endpoints", s.Endpoint, "backup", filepath.Join(dir, "b"))
	must.Succeed(t, server.Etcdctl(t, "--endpoints", s.Endpoint, "snapshot", "save", filepath.Join(dir, "db")).Run())
	for _, c := range []struct{ script, says string }{
		{`gzip -k b db; $0 restore b.gz --data-dir gz --bump-index 0`, "restored to"},
		{`cat b | $0 restore - --data-dir in --bump-index 0 && cmp {gz,in}/restore.snap`, "restored to"},
		{`$0 restore <(cat b.gz) --data-dir pipe --bump-index 0 && cmp {gz,pipe}/restore.snap`, "restored to"},
		{`$0 restore - --data-dir v3 <db.gz && $0 inspect v3/restore.snap`, " keys=1 "},
		{`cmp <($0 inspect b) <($0 inspect b.gz) && cat b | $0 inspect -`, "v3: revision="},
		{`$0 --endpoints $1 undo /s --from b.gz --yes`, "nothing to do"},
		{`! head -c -4 b.gz | $0 restore - --data-dir bad`, "standard input: not a whole snapshot"},
		{`! head -c -4 b | $0 restore - --data-dir bad`, "standard input: "},
		{`! $0 restore - --data-dir bad </dev/null`, "it is empty"},
		{`! $0 restore /dev/zero --data-dir bad`, "it is not a file of"},
		{`tar czf b.tgz b; ! $0 restore b.tgz --data-dir bad`, "tar xf"},
		{`! test -e bad && echo gz/*`, "gz/restore.snap\n"},
	} {
		cmd := exec.Command("bash", "-c", c.script, server.Build(t), s.Endpoint)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), server.PatientClient...)
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), c.says) {
			t.Errorf("%s: %v, %s", c.script, err, out)
		}
	}
	want.servedBy(t, server.Options{Dir: filepath.Join(dir, "gz")})
}
