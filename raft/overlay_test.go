package raft

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"pando/fsys"
	"pando/fsys/fsystest"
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

// The same on an overlay, with a directory of etcd 2.0 too.
func TestDirectoriesOfAnImage(t *testing.T) {
	d := twoSnapshots()
	for name, spread := range map[string]func(*testing.T, Config){
		"etcd 3": func(*testing.T, Config) {},
		"etcd 2.0": func(t *testing.T, cfg Config) {
			for _, part := range []string{"wal", "snap"} {
				move(t, filepath.Join(cfg.DataDir, "member", part), filepath.Join(cfg.DataDir, part))
			}
			if err := errors.Join(os.Remove(filepath.Join(cfg.DataDir, "member")), os.Remove(filepath.Join(cfg.DataDir, "snap", "db"))); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := d.put(t)
			spread(t, cfg)
			cfg.DataDir = overlay(t, cfg.DataDir)
			adds(t, cfg, "12", d.texts...)
			adds(t, cfg, "13", append(d.texts[:11:11], "12")...)
			if exists(t, cfg.DataDir, "member"+newSuffix) || name == "etcd 2.0" && exists(t, cfg.DataDir, "member") {
				t.Error("there is something that should not be there")
			}
		})
	}
}

// overlay mounts a directory as the layer of an image, with one above it that can be written.
func overlay(t *testing.T, lower string) (merged string) {
	t.Helper()
	dir := t.TempDir()
	put(t, dir, "upper/ work/ merged/")
	merged = filepath.Join(dir, "merged")
	options := "lowerdir=" + lower + ",upperdir=" + filepath.Join(dir, "upper") + ",workdir=" + filepath.Join(dir, "work")
	if err := syscall.Mount("overlay", merged, "overlay", 0, options); err != nil {
		need.Test(t, need.Lack("needs a kernel and a user that may mount an overlay: "+err.Error()))
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(merged, 0); err != nil {
			t.Error(err)
		}
	})
	return merged
}
