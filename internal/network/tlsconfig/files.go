package tlsconfig

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// maxFile bounds a certificate file, in bytes. The bundle of all authorities of the web has a quarter of a megabyte.
const maxFile = 4 << 20

// file is a file and the flag that names it.
type file struct{ flag, path string }

// wrong says what is wrong with the file.
func (f file) wrong(format string, args ...any) error {
	return fmt.Errorf("--%s %s: %w", f.flag, f.path, fmt.Errorf(format, args...))
}

// read reads the file. A pipe or a device, which could block a handshake, is refused.
func (f file) read() ([]byte, error) {
	stat, err := os.Stat(f.path)
	switch {
	case err != nil:
		return nil, f.unreadable(err)
	case stat.IsDir():
		return nil, f.wrong("is a directory")
	case !stat.Mode().IsRegular():
		return nil, f.wrong("is not a regular file")
	}
	opened, err := os.Open(f.path)
	if err != nil {
		return nil, f.unreadable(err)
	}
	defer opened.Close()
	text, err := io.ReadAll(io.LimitReader(opened, maxFile+1))
	switch {
	case err != nil:
		return nil, f.unreadable(err)
	case len(text) > maxFile:
		return nil, f.wrong("has more than %d bytes", maxFile)
	}
	return text, nil
}

func (f file) unreadable(err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		err = path.Err // the path stands there already
	}
	if errors.Is(err, fs.ErrPermission) {
		return f.wrong("%w: it must be readable for uid %d, which pando runs as", err, os.Geteuid())
	}
	return f.wrong("%w", err)
}
