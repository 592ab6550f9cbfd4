package backup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"

	"pando/internal/host/durable"
	"pando/internal/host/fsys"
)

// WriteDurably gives a file its name when all of it is on disk: there is never half a file of that name. A link stays, and
// what it leads to is replaced. A device or a pipe is refused, because the new file would take its place.
func WriteDurably(name string, write func(io.Writer) error) (err error) {
	if name, err = replaceable(name); err != nil {
		return err
	}
	dir := filepath.Dir(name)
	staging := filepath.Join(dir, fmt.Sprintf(".%s-%d.part", filepath.Base(name), rand.Uint32())) // others may write there too
	err = durable.Replace(fsys.OS, name, staging, 0o600, func(f fsys.File) error { return write(f) })
	if failed, ok := err.(*fs.PathError); ok && failed.Op == "open" && failed.Path == staging { // a name that the user has never heard of
		return fmt.Errorf("cannot write to the directory %s: %w", dir, failed.Err)
	}
	return err
}

var stagingName = regexp.MustCompile(`^\.(.+)-\d+\.part$`)

// FinalName returns the name that an unfinished file of WriteDurably was to get. Both names are
// without a directory. unfinished is false for any other file.
func FinalName(staging string) (name string, unfinished bool) {
	match := stagingName.FindStringSubmatch(staging)
	if match == nil {
		return "", false
	}
	return match[1], true
}

// MakeDirDurably makes a directory that only its owner can read, with its parents, unless it exists.
func MakeDirDurably(dir string) error { return durable.MakeDir(fsys.OS, filepath.Clean(dir)) }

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
