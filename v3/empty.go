package v3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"pando/fsys"
)

// firstRevision is that of a store in which nothing was ever written.
const firstRevision = 1

// emptySize is about what the file of such a store takes. It is reported while there is no file,
// because JSON leaves out a size of 0 and programs divide by it.
const emptySize = 20 << 10

// hashOfNone is mvcc's hash of such a store.
var hashOfNone = crc32.Checksum(schema.Key.Name(), crc32.MakeTable(crc32.Castagnoli))

// noKeys is the store before the database is there: empty, and only read.
type noKeys struct{ mvcc.KV }

// Read implements mvcc.KV.
func (noKeys) Read(mvcc.ReadTxMode, *traceutil.Trace) mvcc.TxnRead { return noKeysRead{} }

// Rev implements mvcc.KV.
func (noKeys) Rev() int64 { return firstRevision }

type noKeysRead struct{}

// FirstRev implements mvcc.TxnRead, as the other methods do.
func (noKeysRead) FirstRev() int64 { return firstRevision }
func (noKeysRead) Rev() int64      { return firstRevision }
func (noKeysRead) End()            {}
func (noKeysRead) Range(_ context.Context, _, _ []byte, o mvcc.RangeOptions) (*mvcc.RangeResult, error) {
	if o.Rev > firstRevision {
		return &mvcc.RangeResult{Count: -1, Rev: firstRevision}, mvcc.ErrFutureRev
	}
	return &mvcc.RangeResult{Rev: firstRevision}, nil
}

// scratchInfix follows the database's name in that of a scratch file. A start with a database removes
// such files, and nothing does so while the server runs.
const scratchInfix = ".tmp."

// image is the database as it is now, for a client to keep. One that is not there yet is empty.
func (d *Database) image() (pages backend.Snapshot, err error) {
	if d.IsOpen() {
		return d.images.take(func() backend.Snapshot {
			d.withFile(func(b backend.Backend) { pages = b.Snapshot() })
			return pages
		}), nil
	}
	file, err := os.CreateTemp(filepath.Dir(d.path), filepath.Base(d.path)+scratchInfix+"*")
	if err != nil {
		return nil, err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	if err := createEmpty(file.Name()); err != nil {
		return nil, err
	}
	all, err := io.ReadAll(file)
	return pagesInMemory{bytes.NewReader(all)}, err
}

// create makes the database's file. It is whole and durable before it has its name, because a start
// refuses one that a crash has cut off.
func (d *Database) create() error {
	scratch := d.path + scratchInfix + "new"
	if err := os.RemoveAll(scratch); err != nil {
		return err
	}
	if err := createEmpty(scratch); err != nil {
		return fmt.Errorf("creating the database of the v3 API: %w", err)
	}
	file, err := fsys.OS.OpenFile(scratch, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	if err := errors.Join(file.Sync(), file.Close()); err != nil {
		return err
	}
	return d.take(scratch)
}

// createEmpty makes a database in which etcd finds what it needs to start.
func createEmpty(file string) error {
	db, err := bolt.Open(file, 0o600, &bolt.Options{NoSync: true, NoGrowSync: true})
	if err != nil {
		return err
	}
	err = db.Update(func(tx *bolt.Tx) error {
		_, err := tx.CreateBucket(schema.Key.Name())
		if err == nil {
			_, err = tx.CreateBucket(schema.Meta.Name())
		}
		return err
	})
	return errors.Join(err, db.Close())
}

type pagesInMemory struct{ *bytes.Reader }

// Close implements backend.Snapshot.
func (pagesInMemory) Close() error { return nil }
