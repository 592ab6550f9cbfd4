package fsys

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func openFile(t *testing.T, name string) File {
	t.Helper()
	file, err := OS.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	return file
}

func TestLockKeepsOthersOut(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	a, b := openFile(t, name), openFile(t, name)
	if err := a.Lock(); err != nil {
		t.Fatal(err)
	}
	if err := b.Lock(); !errors.Is(err, ErrLocked) {
		t.Fatalf("second lock: %v", err)
	}
	a.Close()
	if err := b.Lock(); err != nil {
		t.Fatalf("after the first was closed: %v", err)
	}
}
