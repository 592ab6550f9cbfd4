package wal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"pando/internal/host/fsys"
	"pando/test/harness/fixtures"
)

// appendedTo is a log to which etcd appends at end, just after the reader has seen zeros there.
type appendedTo struct {
	fsys.FS
	end   int64
	write func()
}

type appendedFile struct {
	fsys.File
	log appendedTo
}

func (a appendedTo) OpenFile(name string, flag int, perm fs.FileMode) (fsys.File, error) {
	f, err := a.FS.OpenFile(name, flag, perm)
	return appendedFile{f, a}, err
}

func (f appendedFile) ReadAt(b []byte, off int64) (int, error) {
	if off == f.log.end {
		f.log.write()
	}
	return f.File.ReadAt(b, off)
}

func TestAppendOfARunningEtcdIsNoDamage(t *testing.T) {
	dir := fixtures.Unpack(t, "etcd-3.4.23-both.tar.gz") + "/data/member/wal"
	found, err := Look(fsys.OS, dir, Position{}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	end := found.wal.off
	names, _ := filepath.Glob(dir + "/*.wal")
	file, err := os.OpenFile(names[0], os.O_WRONLY, 0)
	if err = errors.Join(err, found.Close()); err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for gap, want := range map[int64]error{0: nil, sector: ErrDamaged} {
		if err := errors.Join(file.Truncate(end), file.Truncate(end+2*sector)); err != nil {
			t.Fatal(err)
		}
		log := appendedTo{fsys.OS, end, func() { _, _ = file.WriteAt([]byte("a record"), end+gap) }}
		found, err := Look(log, dir, Position{}, Options{Shared: true})
		if err == nil {
			err = found.Close()
		}
		if !errors.Is(err, want) {
			t.Errorf("a write after %d zeros: %v, want %v", gap, err, want)
		}
	}
}
