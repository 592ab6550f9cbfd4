package snapshot

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"io"
	"os"

	"pando/internal/host/fsys"
)

// Backup is a consistent state of a running member, as the bytes of a backup's file. Close lets go of
// that state.
type Backup interface {
	io.WriterTo
	io.Closer
	// Index is the index of the v2 half.
	Index() uint64
	// Size is how many bytes WriteTo writes.
	Size() int64
	// Outgrown reports whether the backup has to be given up, because it makes the v3 database grow.
	// It may be called while another goroutine writes or closes the backup.
	Outgrown() bool
	// Halves is for a caller that writes the backup in another form. Closing the halves closes the backup.
	Halves() Whole
}

// Whole is a state on its way to somebody else, in the form of OpenWhole. Database is nil if the Stream is all there is.
type Whole struct {
	*Stream
	Database Database
}

// Size is how many bytes WriteTo writes.
func (w *Whole) Size() int64 {
	if w.Database == nil {
		return w.Stream.Size()
	}
	return w.Stream.Size() + w.Database.Size() + aroundDatabase
}

// WriteTo writes both.
func (w *Whole) WriteTo(to io.Writer) (int64, error) {
	n, err := w.Stream.WriteTo(to)
	if err != nil || w.Database == nil {
		return n, err
	}
	if _, err := to.Write(binary.BigEndian.AppendUint64(nil, uint64(w.Database.Size()))); err != nil {
		return n, err
	}
	sum := crc32.New(castagnoli)
	size, err := w.Database.WriteTo(io.MultiWriter(to, sum))
	if err == nil {
		_, err = to.Write(binary.BigEndian.AppendUint32(nil, sum.Sum32()))
	}
	return n + size + aroundDatabase, err
}

// Close lets go of the database.
func (w *Whole) Close() error {
	if w.Database == nil {
		return nil
	}
	return w.Database.Close()
}

// Found is what Verify has seen.
type Found struct {
	Meta     Meta
	Database int64 // the size of the database that came with it, in bytes; 0 if none did
}

// Verify reads a state of size bytes, as Whole writes it or as a file has it, and says what it covers. use, if it is not nil, gets
// the payload while it is read, before anybody knows whether it is whole. Its error counts only if it is.
func Verify(r io.Reader, size int64, use func(payload io.Reader) error) (Found, error) {
	in := bufio.NewReaderSize(r, 32<<10)
	frame, err := frameSize(in)
	if err != nil {
		return Found{}, err
	}
	if frame > size {
		return Found{}, broken("its length differs from the stated one")
	}
	var misused error
	at, err := parse(io.LimitReader(in, frame), frame, func(payload io.Reader) error {
		if use != nil {
			misused = use(payload)
		}
		return nil
	})
	found := Found{Meta: at.meta}
	if err == nil && size > frame {
		found.Database = size - frame - aroundDatabase
		_, err = readDatabase(in, nil)
	}
	if _, more := in.Peek(1); err == nil && more == nil {
		err = broken("there is data after its end")
	}
	return found, cmp.Or(err, misused)
}

// ExtractDatabase writes the database in a file that Verify has read to another one, which is durable but for its name.
func ExtractDatabase(f fsys.FS, file, to string) error {
	from, err := f.OpenFile(file, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer from.Close()
	frame, err := frameSize(bufio.NewReader(from))
	if err != nil {
		return err
	}
	if _, err := from.Seek(frame, io.SeekStart); err != nil { // the database begins there
		return err
	}
	_, err = saveDatabase(f, to, bufio.NewReader(from))
	return err
}
