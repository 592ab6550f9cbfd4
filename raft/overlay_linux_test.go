package raft

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"pando/test/harness/need"
)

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
