package offsite

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"pando/internal/backup"
)

// objectStore keeps objects under names such as CHAIN/base.age. An error is errMissing,
// errRefused or a *storeError. Any goroutine may call its methods.
type objectStore interface {
	// list returns the names directly below a folder, or below the prefix for "". The name of a
	// folder ends with a slash. It may leave out the names that do not sort after after.
	list(ctx context.Context, folder, after string) ([]string, error)
	get(ctx context.Context, name string) (io.ReadCloser, error)
	put(ctx context.Context, name string, content *io.SectionReader) error
	remove(ctx context.Context, name string) error
}

// These errors concern one object. Other chains may still be read.
var (
	errMissing = errors.New("the object is missing")
	errRefused = errors.New("the store refuses to return the object")
)

// storeError is a failure of the store, which says nothing about the backups in it.
type storeError struct {
	error
	lasting bool // the operator has to change something
}

func isStoreError(err error) bool { return errors.As(err, new(*storeError)) }

func isTemporary(err error) bool {
	failure, ok := errors.AsType[*storeError](err)
	return ok && !failure.lasting
}

// directory is the store of a file: URL. Its parent has to exist, as a bucket has to.
type directory string

func (d directory) path(name string) string { return filepath.Join(string(d), name) }

func (d directory) explain(err error) error {
	if err == nil {
		return nil
	}
	_, noParent := os.Stat(d.path(".."))
	switch {
	case errors.Is(noParent, fs.ErrNotExist):
		return &storeError{fmt.Errorf("the directory %s does not exist: mount or create it", d), true}
	case errors.Is(err, fs.ErrNotExist):
		return errMissing
	}
	return &storeError{err, errors.Is(err, fs.ErrPermission)}
}

func (d directory) list(_ context.Context, folder, _ string) (names []string, err error) {
	entries, err := os.ReadDir(d.path(folder))
	err = d.explain(err)
	if errors.Is(err, errMissing) {
		return nil, nil
	}
	for _, e := range entries {
		if e.IsDir() {
			names = append(names, e.Name()+"/")
		} else {
			names = append(names, e.Name())
		}
	}
	return names, err
}

func (d directory) get(_ context.Context, name string) (io.ReadCloser, error) {
	file, err := os.Open(d.path(name))
	return file, d.explain(err)
}

// put is durable when it returns.
func (d directory) put(_ context.Context, name string, content *io.SectionReader) error {
	if _, err := os.Stat(d.path("..")); err != nil {
		return d.explain(err)
	}
	if err := backup.MakeDirDurably(filepath.Dir(d.path(name))); err != nil {
		return d.explain(err)
	}
	return d.explain(backup.WriteDurably(d.path(name), func(w io.Writer) error {
		_, err := io.Copy(w, content)
		return err
	}))
}

func (d directory) remove(_ context.Context, name string) error {
	err := os.Remove(d.path(name))
	unfinished, _ := filepath.Glob(d.path(filepath.Dir(name) + "/.*.age-*.part")) // after a crash
	for _, file := range unfinished {
		_ = os.Remove(file)
	}
	_ = os.Remove(filepath.Dir(d.path(name))) // it fails unless the folder is empty
	return d.explain(err)
}
