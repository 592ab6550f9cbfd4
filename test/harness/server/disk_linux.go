package server

import (
	"syscall"
	"testing"

	"pando/test/harness/need"
)

// SmallDisk is a directory with a file system of its own.
func SmallDisk(t *testing.T, size string) string {
	t.Helper()
	need.Test(t, need.Root())
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=0700,size="+size); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}
