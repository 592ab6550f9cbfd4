package dbfile

import (
	"os"
	"reflect"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/backend"

	"pando/internal/host/syscalls"
)

// Mapped returns the bytes of a file as a read transaction sees them, until that ends. Pages that it
// does not use may change, and reading may fault. A second map might not fit the address space.
func Mapped(tx *bolt.Tx) []byte {
	return reflect.ValueOf(tx.DB()).Elem().FieldByName("dataref").Bytes()[:tx.Size()]
}

// TxOf returns the read transaction of a Snapshot.
func TxOf(s backend.Snapshot) *bolt.Tx {
	return s.(interface{ Cursor() *bolt.Cursor }).Cursor().Bucket().Tx()
}

// View calls use with the last commit, and with the file that had the database's name at that
// moment or the error of opening it. Reads of that bypass the page cache where the file system
// allows it, so they have to be aligned. Writes and a defragmentation go on meanwhile.
func (f *File) View(use func(tx *bolt.Tx, named *os.File, unopened error) error) error {
	defer f.catchDamage(catchFaults())
	f.writing.Lock()
	tx, err := f.current.Load().redo.db.Begin(false)
	named, unopened := os.OpenFile(f.config.Path, os.O_RDONLY|syscalls.OpenDirect, 0)
	if unopened != nil {
		named, unopened = os.Open(f.config.Path)
	}
	f.writing.Unlock()
	if unopened == nil {
		defer named.Close()
	}
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if f.life.Err() != nil { // another database may have the name
		return ErrRetired
	}
	return use(tx, named, unopened)
}
