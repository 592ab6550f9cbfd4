package snapshot

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"pando/internal/host/durable"
	"pando/internal/host/fsys"
)

// A Database is the part of a state that is kept in a file of its own, as of one moment. It holds that moment's pages of the file
// until it is closed.
type Database interface {
	io.WriterTo
	Size() int64 // in bytes
	io.Closer
}

// Paired is a Payload that is half of a state. The other half stays where it is, unless the state is to go elsewhere.
type Paired interface {
	Payload
	// Database returns the other half. It has to be called in the step in which the payload was taken.
	Database() Database
}

// DatabaseName is the file in dir that belongs to the snapshot at index, in etcd's spelling, until it takes the place of the
// one in use.
func DatabaseName(dir string, index uint64) string {
	return filepath.Join(dir, fmt.Sprintf("%016x%s", index, databaseSuffix))
}

const databaseSuffix = ".snap.db"

// WriteDatabase writes the database that belongs to the snapshot at index, durably but for its name, and closes it.
func WriteDatabase(f fsys.FS, dir string, index uint64, d Database) error {
	err := create(f, DatabaseName(dir, index), 0o600, d.WriteTo)
	return errors.Join(err, d.Close())
}

// copying is how the name of the copy begins that a defragmentation makes.
const copying = "db.tmp."

// RemoveDatabases removes what WriteDatabase, or a transfer or defragmentation that broke off, has left in dir.
func RemoveDatabases(f fsys.FS, dir string) error {
	entries, err := f.ReadDir(dir)
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), databaseSuffix) || strings.HasPrefix(e.Name(), copying) {
			err = errors.Join(err, f.Remove(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// OpenWhole returns the bytes of a snapshot and of its database, if there is one beside it, and their number. On the way to
// somebody else the file comes first, then the length of the database in eight bytes, the database, and its CRC-32C in four.
func OpenWhole(f fsys.FS, file File) (io.ReadCloser, int64, error) {
	first, err := f.OpenFile(file.Name, os.O_RDONLY, 0)
	if err != nil {
		return nil, 0, err
	}
	if !file.Database {
		return first, file.Size, nil
	}
	second, err := f.OpenFile(DatabaseName(filepath.Dir(file.Name), file.Meta.Index), os.O_RDONLY, 0)
	if err != nil {
		return nil, 0, errors.Join(err, first.Close())
	}
	both := &whole{first: first, second: second}
	info, err := second.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, both.Close())
	}
	size := info.Size()
	sum := crc32.New(castagnoli)
	database := io.TeeReader(io.LimitReader(second, size), sum)
	both.Reader = io.MultiReader(first, lengthOf(size), database, &trailer{sum: sum})
	return both, file.Size + size + aroundDatabase, nil
}

// aroundDatabase is what is sent with a database, in bytes.
const aroundDatabase = 8 + 4

type whole struct {
	io.Reader
	first, second io.Closer
}

func (w *whole) Close() error {
	return errors.Join(w.first.Close(), w.second.Close())
}

func lengthOf(size int64) io.Reader {
	return strings.NewReader(string(binary.BigEndian.AppendUint64(nil, uint64(size))))
}

// trailer is the CRC of what was read before it.
type trailer struct {
	sum  hash.Hash32
	rest io.Reader
}

func (t *trailer) Read(b []byte) (int, error) {
	if t.rest == nil {
		t.rest = strings.NewReader(string(binary.BigEndian.AppendUint32(nil, t.sum.Sum32())))
	}
	return t.rest.Read(b)
}

// frameSize finds out how long the file is that r begins with, and reads nothing of it.
func frameSize(r *bufio.Reader) (int64, error) {
	head, err := r.Peek(2 * (1 + binary.MaxVarintLen64))
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	at, length := 0, uint64(0)
	for range 2 { // the crc, then the length of all that follows
		_, _, tag := protowire.ConsumeTag(head[at:])
		if tag < 0 {
			return 0, broken("it does not begin like one")
		}
		v, n := protowire.ConsumeVarint(head[at+tag:])
		if n < 0 {
			return 0, broken("it does not begin like one")
		}
		at, length = at+tag+n, v
	}
	if length > math.MaxInt64/2 {
		return 0, broken("it has no sensible length")
	}
	return int64(at) + int64(length), nil
}

// readDatabase reads a database as OpenWhole returns it, and verifies it. use gets it before anybody knows whether it is whole; nil
// passes it over. A reader that is at its end has none.
func readDatabase(r *bufio.Reader, use func(io.Reader) error) (found bool, err error) {
	var length [8]byte
	if _, err := io.ReadFull(r, length[:]); errors.Is(err, io.EOF) {
		return false, nil
	} else if err != nil {
		return false, short(err)
	}
	size := binary.BigEndian.Uint64(length[:])
	if size > math.MaxInt64/2 {
		return false, broken("its database has no sensible length")
	}
	sum := crc32.New(castagnoli)
	database := io.TeeReader(io.LimitReader(r, int64(size)), sum)
	if use != nil {
		err = use(database)
	}
	if err == nil {
		_, err = io.Copy(io.Discard, database)
	}
	var crc [4]byte
	if err == nil {
		_, err = io.ReadFull(r, crc[:])
	}
	if err == nil && binary.BigEndian.Uint32(crc[:]) != sum.Sum32() {
		err = broken("the crc of its database is wrong")
	}
	return true, short(err)
}

// saveDatabase is readDatabase into a file, which is durable but for its name.
func saveDatabase(f fsys.FS, name string, r *bufio.Reader) (bool, error) {
	saved := false
	found, err := readDatabase(r, func(in io.Reader) error {
		err := save(f, name, in)
		saved = err == nil
		return err
	})
	if err != nil && saved {
		err = errors.Join(err, f.Remove(name))
	}
	return found, err
}

// save is create for a database that arrives as a stream.
func save(f fsys.FS, name string, r io.Reader) error {
	return create(f, name, 0o600, func(w io.Writer) (int64, error) {
		return io.CopyBuffer(w, onlyReader{r}, make([]byte, 256<<10))
	})
}

// create writes a file, durably but for its name. After an error there is none.
func create(f fsys.FS, name string, mode os.FileMode, write func(io.Writer) (int64, error)) error {
	file, err := f.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	_, err = write(io.MultiWriter(durable.Gentle(file), &counter{})) // the counter paces the work
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, f.Remove(name))
	}
	return nil
}
