package raft

import (
	"path/filepath"
	"syscall"
	"testing"

	"pando/internal/host/fsys"
	"pando/test/harness/need"
)

// A log on a disk of its own in its usual place is missed when the disk is.
func TestLogOnAnotherFileSystem(t *testing.T) {
	cfg := testConfig(t, fsys.OS, t.TempDir())
	log := filepath.Join(cfg.DataDir, "member", "wal")
	put(t, log, "/")
	if err := syscall.Mount("pando", log, "tmpfs", 0, "size=64m"); err != nil {
		need.Test(t, need.Lack("needs a user that may mount a tmpfs: "+err.Error()))
	}
	mounted := true
	unmount := func() {
		if mounted {
			mounted = false
			if err := syscall.Unmount(log, 0); err != nil {
				t.Error(err)
			}
		}
	}
	t.Cleanup(unmount)
	adds(t, cfg, "a")
	adds(t, cfg, "b", "a")
	unmount()
	refused(t, cfg, "It was in "+log, "a disk not mounted")
}
