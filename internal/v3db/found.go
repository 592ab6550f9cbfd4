package v3db

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"syscall"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"pando/internal/host/datadir"
	"pando/internal/v3db/dbfile"
	"pando/snapshot"
	"pando/snapshot/boltfile"
)

// unusable is the error for a file that is damaged, is missing, or does not fit the log.
func unusable(format string, args ...any) error {
	return datadir.DamagedDatabase(fmt.Errorf(format, args...))
}

// damaged is the error for a file that is not as it was written.
func damaged(file string, why error) error {
	advice := "Restore a backup, or, if the other members of its cluster are healthy, remove this one and add it again"
	if errors.Is(why, ErrChecksum) {
		advice += ". To save the rest, start with --experimental-initial-corrupt-check=false --scrub-every 0, " +
			"make a backup, and restore it with --skip-hash-check"
	}
	return unusable("the database of the v3 API is damaged: %s: %w. %s", file, why, advice)
}

// notOpened is the error for a file that bbolt does not open.
func notOpened(file string, err error) error {
	var system syscall.Errno
	if errors.As(err, &system) || errors.Is(err, bolterrors.ErrTimeout) { // another process has it
		return fmt.Errorf("the database of the v3 API, %s, cannot be opened: %w", file, err)
	}
	return damaged(file, err)
}

// withDamage calls use, which opens a file. bbolt panics over pages that are damaged; here that is an error.
func withDamage(file string, use func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if damage := recover(); damage != nil {
			err = damaged(file, fmt.Errorf("%v", damage))
		}
	}()
	return use()
}

// IndexOf returns the log index in a database, 0 if it has none. It reads all of it, because damage that comes to light later ends the
// process. The file stays as it is. With ErrChecksum the index is returned, too.
func IndexOf(file string) (index uint64, err error) {
	if info, err := os.Stat(file); err == nil && info.Size() == 0 {
		return 0, damaged(file, errors.New("it is empty. If the server crashed at its first v3 write, removing the file is enough"))
	}
	err = transactFile(file, false, func(tx *bolt.Tx) error {
		info, err := os.Stat(file)
		if err != nil {
			return err
		}
		if info.Size() < tx.Size() {
			return damaged(file, fmt.Errorf("it is cut off at %d of %d bytes", info.Size(), tx.Size()))
		}
		used, err := verifyPages(file, tx, unpaced)
		if IgnoreChecksum(err) != nil {
			return err
		}
		if err := boltfile.CheckFreeList(dbfile.Mapped(tx), used, uint64(tx.ID())); err != nil {
			return damaged(file, err)
		}
		if at := storedValue(tx, schema.Meta, schema.MetaConsistentIndexKeyName); len(at) == 8 {
			index = binary.BigEndian.Uint64(at)
		}
		return err
	})
	return index, err
}

// IgnoreChecksum returns nil for ErrChecksum, and any other error as it is.
func IgnoreChecksum(err error) error {
	if errors.Is(err, ErrChecksum) {
		return nil
	}
	return err
}

// UncheckedIndexOf is IndexOf for a file that a Database is going to open, which judges the checksums.
func UncheckedIndexOf(file string) (uint64, error) {
	index, err := IndexOf(file)
	return index, IgnoreChecksum(err)
}

// maxPlaceholder is more than the pages of a placeholder take.
const maxPlaceholder = 1 << 20

// IsPlaceholder reports whether the file, which is not open yet, is what `etcdctl backup` writes
// without --with-v3: it has a log index, and no bucket for keys.
func (f *liveFile) IsPlaceholder() bool {
	return f.peek(func(tx *bolt.Tx) bool {
		if tx.Size() > maxPlaceholder {
			return false
		}
		// A file with a wrong checksum is no placeholder, because damage can rename the bucket for keys.
		if _, err := verifyPages(f.path, tx, unpaced); err != nil {
			return false
		}
		return tx.Bucket(schema.Key.Name()) == nil && storedValue(tx, schema.Meta, schema.MetaConsistentIndexKeyName) != nil
	})
}

// EverShared reports whether a share was ever attempted with the file, which is not open yet.
func (f *liveFile) EverShared() bool {
	return f.peek(func(tx *bolt.Tx) bool {
		return checkPages(f.path, tx) == nil && tx.Bucket(records{}.Name()) != nil
	})
}

// peek asks a question of the file. The answer is false if it is missing or damaged, which Begin reports.
func (f *liveFile) peek(ask func(*bolt.Tx) bool) (answer bool) {
	_ = transactFile(f.path, false, func(tx *bolt.Tx) error {
		answer = ask(tx)
		return nil
	})
	return answer
}

// Found reports whether there is a database that reaches the restored snapshot, whatever that says: etcd 3.x marks none of
// its snapshots. Begin then gets to know that it belongs to it.
func (f *liveFile) Found(index uint64) (bool, error) {
	if _, err := os.Stat(f.path); !errors.Is(err, fs.ErrNotExist) {
		if at, err := UncheckedIndexOf(f.path); err != nil || at >= index {
			return err == nil, err
		}
	}
	// One that came with the snapshot has a name of its own until it was installed.
	return exists(snapshot.DatabaseName(filepath.Dir(f.path), index)), nil
}

// checkPages returns an error if bbolt cannot be trusted to read a file.
func checkPages(file string, tx *bolt.Tx) error {
	_, err := verifyPages(file, tx, unpaced)
	return IgnoreChecksum(err)
}
