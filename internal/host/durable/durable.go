// Package durable changes files and directories so that a power cut does not undo it. A file is
// replaced in one step: after a crash it has its old content or its new one.
package durable

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
)

// WriteFile replaces a file. It is durable when WriteFile returns nil. One goroutine at a time may
// write to a name.
func WriteFile(disk fsys.FS, name string, content []byte, mode fs.FileMode) error {
	return Replace(disk, name, name+datadir.StagingSuffix, mode, func(f fsys.File) error {
		_, err := f.Write(content)
		return err
	})
}

// Replace is WriteFile for content that write produces, and may read back. Until it is whole the file
// has the name staging, in the same directory.
func Replace(disk fsys.FS, name, staging string, mode fs.FileMode, write func(fsys.File) error) error {
	_ = disk.Remove(staging) // what a crash left may have another mode; the next call reports a failure
	err := Create(disk, staging, mode, write)
	if err == nil {
		err = Rename(disk, staging, name)
	}
	if err != nil {
		_ = disk.Remove(staging)
	}
	return err
}

// Create writes a new file. Its bytes are durable when Create returns nil, but its name is not.
func Create(disk fsys.FS, name string, mode fs.FileMode, write func(fsys.File) error) error {
	f, err := disk.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if err = write(Gentle(f)); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// Copy is Create with the content of another file. Only its owner can read the copy.
func Copy(disk fsys.FS, from, to string) error {
	in, err := disk.OpenFile(from, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer in.Close()
	return Create(disk, to, 0o600, func(out fsys.File) error {
		_, err := io.Copy(out, in)
		return err
	})
}

// Rename moves a file or a directory. Its new name is durable when Rename returns nil.
func Rename(disk fsys.FS, from, to string) error {
	if err := disk.Rename(from, to); err != nil {
		return err
	}
	return disk.SyncDir(filepath.Dir(to))
}

// MakeDir makes a directory that only its owner can read, unless it exists. It makes missing parents
// one by one and syncs each name: a power cut must not take a parent away with all that is in it.
func MakeDir(disk fsys.FS, dir string) error {
	parent := filepath.Dir(filepath.Clean(dir))
	if _, err := disk.Stat(dir); err == nil || parent == dir {
		return err
	}
	if err := MakeDir(disk, parent); err != nil {
		return err
	}
	if err := disk.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return disk.SyncDir(parent)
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
