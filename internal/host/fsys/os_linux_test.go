package fsys

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"pando/test/harness/need"
)

// etcd 2.3 takes the one kind of lock, etcd 3.x the other.
func TestLockSeesBothKinds(t *testing.T) {
	need.Test(t, need.Linux())
	kinds := map[string]func(fd int) error{
		"flock": func(fd int) error { return unix.Flock(fd, unix.LOCK_EX|unix.LOCK_NB) },
		"open file description": func(fd int) error {
			return unix.FcntlFlock(uintptr(fd), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
		},
	}
	for kind, lock := range kinds {
		t.Run(kind, func(t *testing.T) {
			name := filepath.Join(t.TempDir(), "f")
			ours := openFile(t, name)
			theirs, err := os.OpenFile(name, os.O_RDWR, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer theirs.Close()
			if err := lock(int(theirs.Fd())); err != nil {
				t.Fatal(err)
			}
			if err := ours.Lock(); !errors.Is(err, ErrLocked) {
				t.Errorf("we took the lock that they hold: %v", err)
			}
			theirs.Close()
			ours.Close()
			again := openFile(t, name)
			if err := again.Lock(); err != nil {
				t.Fatal(err)
			}
			other, err := os.OpenFile(name, os.O_RDWR, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer other.Close()
			if err := lock(int(other.Fd())); err == nil {
				t.Error("they took the lock that we hold")
			}
		})
	}
}
