package wal

import (
	"os"
	"path/filepath"
	"testing"

	"pando/internal/host/diskspace"
	"pando/internal/host/fsys"
	"pando/test/harness/must"
)

// countingFS is the real file system. It counts the bytes that WriteAt writes.
type countingFS struct {
	fsys.FS
	written int
}

type countingFile struct {
	fsys.File
	fs *countingFS
}

func (c *countingFS) OpenFile(name string, flag int, perm os.FileMode) (fsys.File, error) {
	f, err := c.FS.OpenFile(name, flag, perm)
	return countingFile{f, c}, err
}

func (f countingFile) Fd() uintptr { return f.File.(interface{ Fd() uintptr }).Fd() }

func (f countingFile) WriteAt(b []byte, offset int64) (int, error) {
	f.fs.written += len(b)
	return f.File.WriteAt(b, offset)
}

func TestOnlySegmentsForSmallEntriesAreZeroed(t *testing.T) {
	const segment, segments = 256 << 10, 16
	root := t.TempDir()
	probe, err := fsys.OS.OpenFile(filepath.Join(root, "probe"), os.O_RDWR|os.O_CREATE, 0o600)
	must.Succeed(t, err)
	defer probe.Close()
	canPreallocate := probe.InPlace() && diskspace.Preallocate(probe, segment)

	disk := &countingFS{FS: fsys.OS}
	w, err := Create(disk, filepath.Join(root, "wal"), testMetadata, Options{SegmentSize: segment, Inline: true})
	must.Succeed(t, err)
	defer w.Close()
	var want []Entry
	for _, size := range []int{largeEntry, largeEntry / 2} {
		disk.written = 0
		for range segments * segment / size {
			entry := Entry{Index: uint64(len(want) + 1), Term: 1, Data: make([]byte, size)}
			appendTo(t, w, Batch{Entries: []Entry{entry}})
			want = append(want, entry)
		}
		zeroed := disk.written > segments*segment*3/2
		if zeroed != (size < largeEntry || !canPreallocate) {
			t.Errorf("entries of %d bytes: %d bytes written for a log of %d", size, disk.written, segments*segment)
		}
	}
	got, _, err := readAsEtcd23(w.dir)
	must.Succeed(t, err)
	must.Succeed(t, equal(got, want))
}
