package v3db

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/etcdserver/cindex"
	"go.etcd.io/etcd/server/v3/storage/backend"

	"pando/internal/host/durable"
	"pando/internal/host/fsys"
	"pando/internal/v3db/dbfile"
	"pando/internal/wait"
)

// liveFile is the bbolt file that is in use. A snapshot from the leader replaces it.
type liveFile struct {
	path    string
	opened  chan struct{}               // closed when the file, and all that reads it, is there
	current atomic.Pointer[dbfile.File] // another one after Install
	replace sync.RWMutex                // held by Install, and for reading in withFile
	index   cindex.ConsistentIndexer    // of the last entry whose effect is in the file
	images  atomic.Int64                // that are open; see Pages
	closing sync.WaitGroup              // files that were replaced, and are still read

	knownDamage
	displaced atomic.Bool // see SetDisplaced
	looked    error       // the damage that look has put up with; owned by whoever applies
}

// Opened is closed when the log holds v3 requests and the database is there.
func (f *liveFile) Opened() <-chan struct{} { return f.opened }

// IsOpen reports whether Opened is closed.
func (f *liveFile) IsOpen() bool { return wait.Closed(f.opened) }

// backend is the file that is open, nil if none is.
func (f *liveFile) backend() backend.Backend {
	if b := f.current.Load(); b != nil {
		return b
	}
	return nil
}

// withFile calls use with the file that is open, which Install does not replace meanwhile. Whoever applies the log does not need it,
// nor does who reads through kv.
func (f *liveFile) withFile(use func(backend.Backend)) {
	f.replace.RLock()
	defer f.replace.RUnlock()
	if file := f.current.Load(); file != nil {
		file.Guarded(use)
	} else {
		use(nil)
	}
}

// Applied is the last entry that the database has, 0 if it is not open.
func (f *liveFile) Applied() uint64 {
	if !f.IsOpen() {
		return 0
	}
	return f.index.ConsistentIndex()
}

// advance is called when an entry begins to write, with the transaction locked: the entry's index goes where its effect goes.
func (f *liveFile) advance() {
	if index, term := f.index.ConsistentApplyingIndex(); index > f.index.UnsafeConsistentIndex() {
		f.index.SetConsistentIndex(index, term)
	}
}

// Exists reports whether the file is there, whether or not it is open.
func (f *liveFile) Exists() bool { return exists(f.path) }

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// look finds out whether bbolt can use the file, because etcd's backend ends the process where it cannot, and which index it has.
// A file that is missing has 0.
//
// A file with wrong keys or values is opened, so that the v2 half can go on. That half depends on
// the rest: the log position, the users and the records of shared writes.
func (f *liveFile) look() (index uint64, err error) {
	if f.looked = nil; !exists(f.path) {
		return 0, nil
	}
	switch index, err = IndexOf(f.path); {
	case f.unchecked && errors.Is(err, ErrChecksum), errors.Is(err, errKeysChecksum):
		f.looked = err
	case err != nil:
		return 0, err
	}
	return index, withDamage(f.path, func() error {
		// Storing the list of free pages would be a commit without a seal.
		file, err := bolt.Open(f.path, 0o600, &bolt.Options{Timeout: time.Second, NoFreelistSync: true})
		if err != nil {
			return notOpened(f.path, err)
		}
		return file.Close()
	})
}

// Size is how many bytes of the database are in use. Any goroutine may call it; it does not wait.
func (f *liveFile) Size() int64 {
	if file := f.backend(); file != nil {
		return file.SizeInUse()
	}
	return 0
}

// scratchInfix follows the database's name in that of a scratch file. A start with a database removes
// such files, and nothing does so while the server runs.
const scratchInfix = ".tmp."

// unfinishedCopy returns advice if a crash has interrupted the rewriting of a removed database.
// Nothing in such a file says whether it is complete, so no start adopts it.
func unfinishedCopy(path string) string {
	copies, _ := filepath.Glob(path + scratchInfix + "[0-9]*")
	if len(copies) == 0 {
		return ""
	}
	return ". If you have neither, try " + copies[0] + " in its place, in a copy of the directory: it may lack keys"
}

// create makes the database's file. It is whole and durable before it has its name, because a start
// refuses one that a crash has cut off.
func (f *liveFile) create() error {
	scratch := f.path + scratchInfix + "new"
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
	return f.take(scratch)
}

// take durably gives a file the name of the database. Who has the one before open goes on reading it.
func (f *liveFile) take(file string) error {
	return durable.Rename(fsys.OS, file, f.path)
}

// Commit makes all that was applied durable. Any goroutine may call it while the database is open.
func (f *liveFile) Commit() { f.withFile(backend.Backend.ForceCommit) }

// valueIn returns nil for a key that is missing. The result may be a part of the mapped file.
func valueIn(tx backend.UnsafeReader, bucket backend.Bucket, key []byte) []byte {
	if _, values := tx.UnsafeRange(bucket, key, nil, 0); len(values) > 0 {
		return values[0]
	}
	return nil
}
