// Package spill keeps what is too much for the memory of the command-line client in temporary files.
//
// The files have no name and are never synced. The garbage collector closes them, or the end of the
// process. Where no file can be written, as in a read-only container, the data stays in memory.
package spill

import (
	"bytes"
	"io"
	"os"
)

// inMemory is how many bytes a Buffer holds before it writes them, and a List before it sorts them.
const inMemory = 1 << 20

// Buffer is bytes that are written once and read often. The zero value is empty.
type Buffer struct {
	file    *os.File
	written int64  // to file
	rest    []byte // follows that
	failed  bool
}

// Write implements io.Writer. It never fails.
func (b *Buffer) Write(p []byte) (int, error) {
	if b.rest = append(b.rest, p...); len(b.rest) >= inMemory && !b.failed {
		b.failed = b.flush() != nil
	}
	return len(p), nil
}

func (b *Buffer) flush() (err error) {
	if b.file == nil {
		if b.file, err = os.CreateTemp("", "pando-"); err != nil {
			return err
		}
		if err := os.Remove(b.file.Name()); err != nil {
			return err
		}
	}
	if _, err = b.file.Write(b.rest); err == nil {
		b.written, b.rest = b.Size(), b.rest[:0]
	}
	return err
}

// Size is how many bytes were written.
func (b *Buffer) Size() int64 { return b.written + int64(len(b.rest)) }

// ReadAt implements io.ReaderAt.
func (b *Buffer) ReadAt(p []byte, at int64) (n int, err error) {
	if at < b.written {
		if n, err = b.file.ReadAt(p[:min(int64(len(p)), b.written-at)], at); err != nil || n == len(p) {
			return n, err
		}
	}
	more, err := bytes.NewReader(b.rest).ReadAt(p[n:], at+int64(n)-b.written)
	return n + more, err
}

// From returns a reader of what was written from an offset on.
func (b *Buffer) From(at int64) *io.SectionReader { return io.NewSectionReader(b, at, b.Size()-at) }
