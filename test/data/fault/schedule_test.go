//go:build long

package fault

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/internal/host/fsys"
	"pando/test/harness/server"
)

func backupsIn(dir string) []string {
	files, _ := filepath.Glob(filepath.Join(dir, "pando-*")) // the pattern is valid
	return files
}

// Backups that share a disk with the log give way to it, down to the newest, and then fail.
func TestBackupsLeaveRoomForTheLog(t *testing.T) {
	t.Parallel()
	disk := server.SmallDisk(t, "140m")
	dir := filepath.Join(disk, "backups")
	s := server.Start(t, server.Options{
		Dir:  filepath.Join(disk, "data"),
		Args: []string{"--backup-dir", dir, "--backup-every=20ms", "--backup-keep=0"},
	})
	for i := range 4 {
		server.Put(t, s.Endpoint, fmt.Sprint("/large/", i), strings.Repeat("x", 512<<10))
	}
	server.Until(t, "old backups are removed", func() bool {
		server.Put(t, s.Endpoint, "/k", "v")
		if free, _ := fsys.Free(disk); free < 56<<20 { // the log may take a file of the 64 MiB
			t.Fatalf("%d bytes are left", free)
		}
		return strings.Contains(s.Log(), "removed an old backup to leave room for the log")
	})
	if err := os.WriteFile(filepath.Join(disk, "other"), make([]byte, 60<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	server.Until(t, "backups fail, and less than 8 MiB of old ones are left", func() bool {
		server.Put(t, s.Endpoint, "/k", "v")
		return strings.Contains(s.Log(), "are kept for the log") && len(backupsIn(dir)) <= 5
	})
	if len(backupsIn(dir)) == 0 {
		t.Error("no backup is left")
	}
}

// A disk of their own that is full keeps the backups that it has.
func TestFullDiskOfBackups(t *testing.T) {
	t.Parallel()
	dir := server.SmallDisk(t, "1m")
	s := server.Start(t, server.Options{Args: []string{"--backup-dir", dir, "--backup-every=20ms", "--backup-keep=1"}})
	s.AwaitLog(t, "wrote a backup")
	before := backupsIn(dir)
	server.Put(t, s.Endpoint, "/large", strings.Repeat("\x01", 300<<10))
	s.AwaitLog(t, "the scheduled backup failed", "no space left on device")
	if after := backupsIn(dir); !slices.Equal(before, after) {
		t.Errorf("%q became %q", before, after)
	}
	remount(t, dir, 0, "size=20m")
	s.AwaitLog(t, "scheduled backups work again")
}
