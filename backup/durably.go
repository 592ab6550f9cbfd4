package backup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"pando/fsys"
)

// WriteDurably gives a file its name when all of it is on disk: there is never half a file of that name. A link stays, and
// what it leads to is replaced. A device or a pipe is refused, because the new file would take its place.
func WriteDurably(name string, write func(io.Writer) error) (err error) {
	if name, err = replaceable(name); err != nil {
		return err
	}
	file, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+"-*.part") // mode 0600
	var failed *fs.PathError
	if errors.As(err, &failed) { // its text has a name that the user has never heard of
		return fmt.Errorf("cannot write to the directory %s: %w", filepath.Dir(name), failed.Err)
	}
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = os.Remove(file.Name())
		}
	}()
	err = write(&synced{file: file})
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	if err = os.Rename(file.Name(), name); err != nil {
		return err
	}
	return fsys.OS.SyncDir(filepath.Dir(name))
}

// MakeDirDurably makes a directory that only its owner can read, with its parents, unless it exists.
func MakeDirDurably(dir string) error {
	dir = filepath.Clean(dir)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
		return err
	}
	if err := MakeDirDurably(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil { // unlike Mkdir, it lets another process be first
		return err
	}
	return fsys.OS.SyncDir(filepath.Dir(dir))
}

// synced is a file that is synced after every so many bytes. One large sync at the end would let the log of a server on the
// same disk wait for it.
type synced struct {
	file  *os.File
	dirty int // bytes since the last sync
}

const syncEvery = 1 << 20

func (s *synced) Write(b []byte) (int, error) {
	n, err := s.file.Write(b)
	if s.dirty += n; err == nil && s.dirty >= syncEvery {
		s.dirty = 0
		err = s.file.Sync()
	}
	return n, err
}

func (s *synced) Read(b []byte) (int, error)               { return s.file.Read(b) }
func (s *synced) Seek(to int64, whence int) (int64, error) { return s.file.Seek(to, whence) }

// replaceable follows links to the file that may be replaced. One that does not exist may be made.
func replaceable(name string) (string, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file, and would be replaced by one: write to standard output instead, with - for the name", name)
	}
	if _, err := os.Lstat(name); errors.Is(err, fs.ErrNotExist) {
		return name, nil
	}
	return filepath.EvalSymlinks(name)
}
