package v3db

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// TestCreationIsAtomic: the file is complete when it gets its name, whatever a crash has left.
func TestCreationIsAtomic(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "db")
	if err := os.WriteFile(path+scratchInfix+"new", []byte("cut off"), 0o600); err != nil {
		t.Fatal(err)
	}
	events, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(events)
	if _, err := unix.InotifyAddWatch(events, dir, unix.IN_CREATE); err != nil {
		t.Fatal(err)
	}
	closed(t, opened(t, path, 4))
	created := make([]byte, 4096)
	n, err := unix.Read(events, created)
	if err != nil || bytes.Contains(created[:n], []byte("\x00db\x00")) {
		t.Errorf("the file was created under its final name: %q, %v", created[:max(n, 0)], err)
	}
	if _, err := IndexOf(path); err != nil {
		t.Error(err)
	}
}
