package v3

import (
	"path/filepath"
	"slices"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// backupsNow waits for a round of backups that began after the call, and lists the files.
func backupsNow(t *testing.T, s *server.Server, dir string) []string {
	t.Helper()
	server.AwaitRound(t, s.Endpoint, "pando_backup_last_success_timestamp_seconds")
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// TestScheduledBackups: each kind of change leads to a backup, nothing else does, and the last one
// makes a server.
func TestScheduledBackups(t *testing.T) {
	need.Long(t)
	t.Parallel()
	dir, ctx := t.TempDir(), t.Context()
	args := []string{"--backup-dir", dir, "--backup-every=10ms", "--backup-keep=2", "--bcrypt-cost=4"}
	s := start(t, "", args...)
	c := connect(t, s)
	files := backupsNow(t, s, dir)
	expect := func(what string, changed bool) func(any, error) {
		return func(_ any, err error) {
			t.Helper()
			before := files
			if files = backupsNow(t, s, dir); err != nil || slices.Equal(before, files) == changed || len(files) > 2 {
				t.Fatalf("%s: %v; %q became %q", what, err, before, files)
			}
		}
	}
	expect("a v2 key", true)(server.Put(t, s.Endpoint, "/k", "two"), nil)
	expect("a v3 key", true)(c.Put(ctx, "k", "three"))
	expect("a lease", true)(c.Grant(ctx, 3600))
	expect("a user", true)(c.UserAdd(ctx, "u", "first"))
	expect("a password", true)(c.UserChangePassword(ctx, "u", "second"))
	expect("a compaction", false)(c.Compact(ctx, 2))
	want := everything(t, c)
	s.Kill()
	s = start(t, s.Dir, args...)
	expect("a restart", false)(nil, nil)

	expect("another key", true)(server.Put(t, s.Endpoint, "/last", "1"), nil)
	restored := t.TempDir()
	server.Pando(t, "restore", files[1], "--data-dir", restored, "--bump-index", "0")
	s = start(t, restored)
	if got := everything(t, connect(t, s)); got != want {
		t.Errorf("restored: %s\nwant: %s", got, want)
	}
	if a := server.Do(t, s.Endpoint, "GET", "/v2/keys/last"); !a.OK() {
		t.Error(a)
	}
}
