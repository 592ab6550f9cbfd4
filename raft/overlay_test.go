package raft

import (
	"math/rand/v2"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"pando/internal/host/fsys"
	"pando/internal/host/fsys/fsystest"
	"pando/test/harness/need"
	"pando/test/harness/nosync"
	"pando/test/harness/seeds"
)

// fixed refuses to rename the directories that came with an image, as an overlay does.
func fixed(c fsystest.Call) error {
	if base := filepath.Base(c.Name); c.Kind == fsystest.Rename && !strings.Contains(base, ".wal") && !strings.Contains(base, ".snap") {
		return syscall.EXDEV
	}
	return nil
}

// A directory of etcd 3 that cannot be renamed is taken over where it is. Killed at any moment, the next start has
// everything, wherever that is.
func TestTakeoverInPlaceThatIsCutOff(t *testing.T) {
	need.Long(t)
	t.Parallel()
	seed := seeds.Of(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	d := twoSnapshots()
	for at := 1; ; at += 1 + rng.IntN(10) {
		cfg := d.put(t)
		disk, err := fsystest.NewFaulty(nosync.FS, cfg.DataDir)
		if err != nil {
			t.Fatal(err)
		}
		disk.OnCall(func(c fsystest.Call) fsystest.Fault {
			if c.Seq < at {
				return fsystest.Fault{Err: fixed(c)}
			}
			return fsystest.Fault{Err: syscall.EIO, Short: c.Torn(rng.IntN(c.Size + 1))}
		})
		cfg.FS = disk
		node, startErr := Start(cfg, &list{})
		if node != nil {
			node.Close()
		}
		for _, f := range []fsys.FS{fsys.OS, fsystest.Hook(fsys.OS, fixed)} {
			again := cfg
			again.FS, again.DataDir = f, t.TempDir()
			if err := disk.Crash(again.DataDir, func() bool { return rng.IntN(2) == 0 }); err != nil {
				t.Fatal(err)
			}
			dropEmpty(t, again.DataDir)
			r := launch(t, again).ready()
			r.has(d.texts...)
			r.close()
			if exists(t, again.DataDir, "member"+newSuffix) {
				t.Errorf("cut off at call %d, half a directory is left", at)
			}
		}
		if startErr == nil {
			t.Logf("%d calls", at)
			return
		}
	}
}
