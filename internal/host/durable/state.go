package durable

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"pando/internal/host/fsys"
)

// StateFile is a small file that a member keeps beside its log. Its owner chooses the format, and
// lets one goroutine at a time change it. A change is durable when the method returns nil.
type StateFile struct {
	Disk fsys.FS
	Path string
}

// Read returns the content, which is nil if there is no file.
func (f StateFile) Read() ([]byte, error) {
	file, err := f.Disk.OpenFile(f.Path, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(file)
}

// Text is Read for a file that counts as empty if it cannot be read.
func (f StateFile) Text() string {
	content, _ := f.Read()
	return string(content)
}

// Write replaces the content in one step.
func (f StateFile) Write(content string) error {
	return WriteFile(f.Disk, f.Path, []byte(content), 0o600)
}

// Remove removes the file, if it is there.
func (f StateFile) Remove() error { return Remove(f.Disk, f.Path) }
