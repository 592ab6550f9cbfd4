// Package durable replaces small files in one step. After a crash a file has its old content or
// its new one.
package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"pando/fsys"
	"pando/internal/host/datadir"
)

// WriteFile replaces a file. It is durable when WriteFile returns nil. One goroutine at a time may
// write to a name.
func WriteFile(disk fsys.FS, name string, content []byte, mode fs.FileMode) error {
	staging := name + datadir.StagingSuffix
	_ = disk.Remove(staging) // what a crash left may have another mode; the next call reports a failure
	f, err := disk.OpenFile(staging, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if _, err = f.Write(content); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = disk.Rename(staging, name)
	}
	if err != nil {
		_ = disk.Remove(staging)
		return err
	}
	return disk.SyncDir(filepath.Dir(name))
}

// Remove removes a file, if it is there. The removal is durable when Remove returns nil.
func Remove(disk fsys.FS, name string) error {
	if _, err := disk.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := disk.Remove(name); err != nil {
		return err
	}
	return disk.SyncDir(filepath.Dir(name))
}
