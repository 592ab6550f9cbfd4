package diskspace

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"pando/internal/host/fsys"
)

// zfs is a file system whose fallocate succeeds and makes the file longer, and whose st_blocks counts
// only written bytes that are not zeros. Below an overlay it seems to overwrite in place.
type zfs struct {
	fsys.FS
	overlay bool
	used    int64
}

type zfsFile struct {
	fsys.File
	descriptor
	fs   *zfs
	used int64
}

func (z *zfs) OpenFile(name string, flag int, perm fs.FileMode) (fsys.File, error) {
	f, err := z.FS.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return &zfsFile{File: f, descriptor: f.(descriptor), fs: z}, nil
}

func (f *zfsFile) InPlace() bool { return f.fs.overlay }

func (f *zfsFile) WriteAt(b []byte, _ int64) (int, error) {
	if slices.Max(b) > 0 {
		f.used += int64(len(b))
		f.fs.used += int64(len(b))
	}
	return len(b), nil
}

func (f *zfsFile) Close() error {
	f.fs.used -= f.used
	return f.File.Close()
}

func (f *zfsFile) Stat() (fs.FileInfo, error) {
	info, err := f.File.Stat()
	if err == nil {
		info.Sys().(*syscall.Stat_t).Blocks = f.used / 512
	}
	return info, err
}

// TestMarginOnZFS: a compressed file has the free room, and a reserve that really takes blocks.
func TestMarginOnZFS(t *testing.T) {
	for _, overlay := range []bool{false, true} {
		const size = 1 << 20
		disk, path := &zfs{FS: fsys.OS, overlay: overlay}, filepath.Join(t.TempDir(), "db")
		if err := os.WriteFile(path, make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
		m := NewMargin(disk, path)
		expect := func(when string, kept int64) {
			if f := m.Look(size, 0); f.Free == 0 || f.Limit != size+f.Free+kept || disk.used != kept {
				t.Errorf("overlay %v, %s: %+v, and %d bytes are kept", overlay, when, f, disk.used)
			}
		}
		expect("at first", Spare)
		_ = m.Spend(func() error { expect("during a write", 0); return nil })
		expect("after it", Spare)
		if names, err := os.ReadDir(filepath.Dir(path)); err != nil || len(names) != 1 {
			t.Errorf("the directory has %v, %v", names, err)
		}
		if m.Close(); disk.used != 0 {
			t.Errorf("%d bytes are kept after Close", disk.used)
		}
	}
}
