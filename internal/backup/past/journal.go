package past

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"

	"pando/internal/host/fsys"
)

// journal is a sequence of items in the order of the log. Each of its files is named after the log
// index of its first item, in hex, and holds frames, little-endian:
//
//	4 bytes CRC-32C of the rest | 4 bytes length of the data | 8 bytes log index | data
//
// A file is synced when it is full and when the journal is closed. A reader takes the first bad
// frame for the end of its file. One goroutine at a time writes; any may read beside it.
type journal struct {
	fs          fsys.FS
	dir, suffix string

	file fsys.File // nil if the next item begins a new one
	size int64     // of file
	last uint64    // the log index of the last item
}

type item struct {
	index uint64
	data  []byte
}

const (
	frameHead    = 16
	journalBytes = 1 << 20 // after which a file is full
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// files lists the journal's files, oldest first.
func (j *journal) files() []file {
	return listFiles(j.fs, []string{j.dir}, func(name string) (f file, ok bool) {
		_, err := fmt.Sscanf(name, "%016x", &f.index)
		return f, err == nil && name == j.name(f.index)
	})
}

func (j *journal) name(first uint64) string { return fmt.Sprintf("%016x%s", first, j.suffix) }

// open finds the last item, and cuts off what a crash or damage has left after it. It reports whether
// there was any. After a failure the next item begins a new file.
func (j *journal) open() (cut bool) {
	all := j.files()
	if len(all) == 0 {
		return false
	}
	newest := all[len(all)-1]
	j.size, j.last = 0, newest.index-1
	for it := range j.read(newest) {
		j.size, j.last = j.size+frameHead+int64(len(it.data)), it.index
	}
	if f, err := j.fs.OpenFile(newest.path(), os.O_WRONLY, 0); err == nil && f.Truncate(j.size) == nil {
		j.file = f
	} else if err == nil {
		_ = f.Close() // nothing was written
	}
	return j.size < newest.size
}

// add appends the items that come after the last one.
func (j *journal) add(items []item) (err error) {
	for len(items) > 0 && items[0].index <= j.last {
		items = items[1:]
	}
	if len(items) == 0 {
		return nil
	}
	if j.size >= journalBytes {
		err = j.close()
	}
	if err == nil && j.file == nil {
		err = j.create(items[0].index)
	}
	if err != nil {
		return err
	}
	var frames []byte
	for _, it := range items {
		at := len(frames)
		frames = binary.LittleEndian.AppendUint32(append(frames, 0, 0, 0, 0), uint32(len(it.data)))
		frames = append(binary.LittleEndian.AppendUint64(frames, it.index), it.data...)
		binary.LittleEndian.PutUint32(frames[at:], crc32.Checksum(frames[at+4:], castagnoli))
	}
	if _, err := j.file.WriteAt(frames, j.size); err != nil {
		return errors.Join(err, j.file.Truncate(j.size))
	}
	j.size, j.last = j.size+int64(len(frames)), items[len(items)-1].index
	return nil
}

func (j *journal) create(first uint64) error {
	if err := j.fs.MkdirAll(j.dir, 0o700); err != nil {
		return err
	}
	f, err := j.fs.OpenFile(filepath.Join(j.dir, j.name(first)), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err == nil {
		j.file, j.size = f, 0
	}
	return err
}

// close makes the current file and its name durable.
func (j *journal) close() error {
	if j.file == nil {
		return nil
	}
	err := errors.Join(j.file.Datasync(), j.file.Close(), j.fs.SyncDir(j.dir))
	j.file, j.size = nil, 0
	if errors.Is(err, fs.ErrNotExist) { // the operator has removed the directory
		return nil
	}
	return err
}

// from has the items from a log index on, and perhaps some before. Their data is valid until the
// next one.
func (j *journal) from(index uint64) iter.Seq[item] {
	return func(yield func(item) bool) {
		for _, f := range filesFrom(j.files(), index) {
			for it := range j.read(f) {
				if !yield(it) {
					return
				}
			}
		}
	}
}

// read has the items of one file, as far as they can be read.
func (j *journal) read(f file) iter.Seq[item] {
	return func(yield func(item) bool) {
		opened, err := j.fs.OpenFile(f.path(), os.O_RDONLY, 0)
		if err != nil {
			return
		}
		defer opened.Close()
		in, frame := bufio.NewReaderSize(opened, 32<<10), []byte(nil)
		for {
			head, err := in.Peek(frameHead)
			if err != nil {
				return
			}
			size := frameHead + int64(binary.LittleEndian.Uint32(head[4:]))
			if size > f.size {
				return
			}
			frame = append(frame[:0], make([]byte, size)...)
			_, err = io.ReadFull(in, frame)
			if err != nil || binary.LittleEndian.Uint32(frame) != crc32.Checksum(frame[4:], castagnoli) ||
				!yield(item{binary.LittleEndian.Uint64(frame[8:]), frame[frameHead:]}) {
				return
			}
		}
	}
}
