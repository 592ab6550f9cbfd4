package backupcmd_test

import (
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// backUp runs a backup that must succeed, and returns its file and its warnings.
func backUp(t *testing.T, endpoint, line string) (file, warnings string) {
	t.Helper()
	stdout, stderr, err := clitest.Try(t, endpoint, "backup "+line)
	if err != nil {
		t.Fatalf("backup %s should succeed: %v\n%s", line, err, stderr)
	}
	return strings.Fields(stdout)[0], stderr
}

// aged renames a backup as if it had been taken years ago.
func aged(t *testing.T, file string) string {
	t.Helper()
	old := filepath.Join(filepath.Dir(file), "pando-2001"+filepath.Base(file)[len("pando-2001"):])
	must.Succeed(t, os.Rename(file, old))
	return old
}

func expectFiles(t *testing.T, dir string, want ...string) {
	t.Helper()
	got, err := filepath.Glob(filepath.Join(dir, "*"))
	must.Succeed(t, err)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Fatalf("the directory has %q, want %q", got, want)
	}
}

func TestEmptiedServerReplacesNoBetterBackup(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]string{"v2": "set /a 1", "v3": "set --v3 /a 1"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, single := t.TempDir(), filepath.Join(t.TempDir(), "pando.snap")
			s := server.Start(t, server.Options{})
			clitest.Run(t, s, slices.Repeat([]string{write}, 8)...)
			good, _ := backUp(t, s.Endpoint, dir)
			good = aged(t, good)
			backUp(t, s.Endpoint, single)
			before := server.Checksums(t, filepath.Dir(single))

			emptied := server.Start(t, server.Options{})
			for range 2 { // one v2 write takes the index past that of the v3 cluster
				latest, warnings := backUp(t, emptied.Endpoint, dir+" --keep 1")
				expectFiles(t, dir, good, latest)
				if !strings.Contains(warnings, good) {
					t.Errorf("want a warning that names %s, got %q", good, warnings)
				}
				server.Put(t, emptied.Endpoint, "/b", "1")
			}
			clitest.Says(t, 1, clitest.At(emptied.Endpoint, "backup "+single), "is not replaced")
			if after := server.Checksums(t, filepath.Dir(single)); !maps.Equal(before, after) {
				t.Errorf("the refused backup has changed the files from %v to %v", before, after)
			}
		})
	}
}

func TestBackupsRotateAfterARestartAndARestore(t *testing.T) {
	t.Parallel()
	dir, single := t.TempDir(), filepath.Join(t.TempDir(), "pando.snap")
	rotate := func(s *server.Server) {
		t.Helper()
		latest, warnings := backUp(t, s.Endpoint, dir+" --keep 1")
		expectFiles(t, dir, aged(t, latest))
		if warnings != "" {
			t.Errorf("want no warning, got %q", warnings)
		}
		backUp(t, s.Endpoint, single)
	}
	s := server.Start(t, server.Options{})
	early, _ := backUp(t, s.Endpoint, t.TempDir())
	rotate(s)
	rotate(s)
	for range 20 {
		server.Put(t, s.Endpoint, "/a", "1")
	}
	must.Succeed(t, s.Stop())
	rotate(server.Start(t, server.Options{Dir: s.Dir}))
	restored := filepath.Join(t.TempDir(), "restored")
	server.Pando(t, "restore", early, "--data-dir", restored, "--bump-index", "1000")
	rotate(server.Start(t, server.Options{Dir: restored}))
}

// While the first run waits for its data, a second run removes the old backup and leaves its own.
func TestOverlappingRunsLeaveEachOthersBackup(t *testing.T) {
	t.Parallel()
	s, dir := server.Start(t, server.Options{Args: []string{"--remote-backups"}}), t.TempDir()
	old, _ := backUp(t, s.Endpoint, dir)
	aged(t, old)
	var second string
	var overlap sync.Mutex
	slow := clitest.Intercepting(t, s, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/v2/snapshot" {
			overlap.Lock()
			defer overlap.Unlock()
			second, _ = backUp(t, s.Endpoint, dir+" --keep 1")
			server.Put(t, s.Endpoint, "/a", "1")
		}
		return false
	})
	first, _ := backUp(t, slow, dir+" --keep 1")
	overlap.Lock()
	defer overlap.Unlock()
	expectFiles(t, dir, first, second)
}

func TestBackupRemovesOnlyItsOwnAbandonedFiles(t *testing.T) {
	t.Parallel()
	s, dir := server.Start(t, server.Options{}), t.TempDir()
	leave := func(name string, age time.Duration) string {
		file, changed := filepath.Join(dir, name), time.Now().Add(-age)
		must.Succeed(t, os.WriteFile(file, nil, 0o600), os.Chtimes(file, changed, changed))
		return file
	}
	leave(".pando-20010101T000000Z-7.snap-1.part", 2*time.Hour)
	leave(".mine.snap-2.part", 2*time.Hour)
	running := leave(".pando-20010101T000000Z-8.snap-3.part", time.Minute)
	foreign := leave(".film.mp4-4.part", 2*time.Hour)
	inDirectory, _ := backUp(t, s.Endpoint, dir)
	named, _ := backUp(t, s.Endpoint, filepath.Join(dir, "mine.snap"))
	expectFiles(t, dir, running, foreign, inDirectory, named)
}

func TestBackupRefusesAMisunderstoodDestination(t *testing.T) {
	s, dir := server.Start(t, server.Options{}), t.TempDir()
	t.Chdir(dir)
	for line, want := range map[string]string{
		"missing --keep 7":   "--keep needs a directory",
		"- --keep 7":         "--keep needs a directory",
		"s3://bucket/prod/":  "--backup-url",
		"file:///mnt/x.snap": "--backup-url",
	} {
		clitest.Says(t, 1, clitest.At(s.Endpoint, "backup "+line), want)
	}
	expectFiles(t, dir)
	created, _ := backUp(t, s.Endpoint, dir+"/missing/ --keep 7")
	expectFiles(t, dir+"/missing", created)
}
