package backup_test

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestRestoreWALDir: the log of a restored member is where the server looks for it, whoever makes the member. What a crash
// has left is written again, and a log that has been used is not touched.
func TestRestoreWALDir(t *testing.T) {
	need.Long(t)
	s := server.Start(t, server.Options{})
	write(t, connect(t, s))
	want := everything(t, connect(t, s))
	dir := t.TempDir()
	file := filepath.Join(dir, "all.snap")
	pando(t, "--endpoints", s.Endpoint, "backup", file)

	for _, by := range []string{"restore", "first start"} {
		data, log := filepath.Join(dir, by), filepath.Join(dir, by+" log")
		peer := server.FreeAddr(t)
		restore := []string{"restore", file, "--data-dir", data}
		if by == "restore" {
			restore = append(restore, "--wal-dir", log, "--name", "n", "--initial-cluster", "n=http://"+peer)
			if err := os.MkdirAll(log, 0o700); err != nil { // a mounted disk is there before
				t.Fatal(err)
			}
			pando(t, restore...)
			if err := os.Rename(filepath.Join(data, "member"), filepath.Join(data, "member.pando-new")); err != nil { // as before the last step
				t.Fatal(err)
			}
		}
		pando(t, restore...)
		restored := server.Start(t, server.Options{Name: "n", Dir: data, Peer: peer, Args: []string{"--wal-dir", log}})
		if got := everything(t, connect(t, restored)); !maps.Equal(got, want) {
			t.Errorf("%s: restored %q, want %q", by, got, want)
		}
		restored.Kill()
		if by != "restore" {
			continue
		}
		if err := os.RemoveAll(data); err != nil {
			t.Fatal(err)
		}
		refused(t, "holds a log already", restore...)
	}
}
