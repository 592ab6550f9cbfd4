package backup_test

import (
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"pando/internal/backup"
)

// TestWriteDurably replaces files, through links too, and nothing that is no file: a backup to a device would end it.
func TestWriteDurably(t *testing.T) {
	dir := t.TempDir()
	path := func(name string) string { return filepath.Join(dir, name) }
	hello := func(w io.Writer) error { _, err := io.WriteString(w, "hello"); return err }
	if err := os.WriteFile(path("old"), []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	for link, to := range map[string]string{"link": "old", "nowhere": "missing", "to pipe": "pipe"} {
		if err := os.Symlink(to, path(link)); err != nil {
			t.Fatal(err)
		}
	}
	if err := syscall.Mkfifo(path("pipe"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, file := range map[string]string{"new": "new", "link": "old"} {
		if err := backup.WriteDurably(path(name), hello); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if info, err := os.Lstat(path(file)); err != nil || !info.Mode().IsRegular() || info.Size() != 5 {
			t.Errorf("%s: %v, %v", file, info, err)
		}
	}
	for name, kind := range map[string]os.FileMode{"pipe": os.ModeNamedPipe, "to pipe": os.ModeSymlink, "nowhere": os.ModeSymlink, ".": os.ModeDir} {
		if err := backup.WriteDurably(path(name), hello); err == nil {
			t.Errorf("%s was written to", name)
		}
		if info, err := os.Lstat(path(name)); err != nil || info.Mode().Type() != kind {
			t.Errorf("%s is %v now, %v", name, info, err)
		}
	}
}
