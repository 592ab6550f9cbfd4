package dbfile

import (
	"bytes"
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"pando/internal/wait"
)

// File implements backend.Backend.
type File struct {
	config backend.BackendConfig
	retry  Retry
	// current changes only while both locks are held. Each is taken before the backend's own lock for
	// the same purpose, so they add no order that the backend does not have.
	current atomic.Pointer[generation]
	reading sync.RWMutex
	writing sync.Mutex

	// writing guards these.
	locked  func()    // see SetTxPostLockInsideApplyHook
	copy    *copying  // nil unless a defragmentation runs
	drained sync.Cond // the copy's journal has been emptied

	life          context.Context // ends with Retire
	retire        context.CancelFunc
	defragmenting sync.Mutex
	previous      <-chan struct{} // closed once the generation before is; guarded by defragmenting
}

// generation is the backend of one file on disk.
type generation struct {
	backend.Backend
	file    *File
	hooks   backend.Hooks   // guarded by the lock of its BatchTx
	revoked map[string]bool // keys of leases; guarded by the lock of its BatchTx
	hashing sync.WaitGroup

	dirty   atomic.Bool   // there are writes since the last commit began
	dirtied chan struct{} // capacity 1, never closed: dirty has been set
	stop    chan struct{} // closed by Close
	running sync.WaitGroup

	redo   redo
	ledger ledger
	// serving is set while users depend on the generation. Before and after, a commit that finds no
	// room is lost. Nothing is written after it, so the file stays as a crash would leave it.
	serving atomic.Bool
	lost    error // guarded by the lock of its BatchTx
	// replaced is set once a copy has taken the file's name. The lock of its BatchTx guards it.
	replaced bool
}

// Open opens a file as backend.New does, and panics where that does.
func Open(config backend.BackendConfig, retry Retry) *File {
	none := make(chan struct{})
	close(none)
	f := &File{config: config, retry: retry, previous: none}
	f.drained.L = &f.writing
	f.life, f.retire = context.WithCancel(context.Background())
	g := f.openGeneration(config.Path)
	_ = g.redo.db.View(g.ledger.begin) // the backend has just begun such a transaction itself
	g.serving.Store(true)
	f.current.Store(g)
	return f
}

func (f *File) openGeneration(path string) *generation {
	config := f.config
	g := &generation{
		file: f, hooks: config.Hooks, revoked: map[string]bool{},
		dirtied: make(chan struct{}, 1), stop: make(chan struct{}),
	}
	config.Path, config.Hooks, config.Logger = path, g, rescue{g, f.retry, config.Logger}.logger()
	config.BatchInterval = math.MaxInt64 // see commitRegularly
	g.Backend = backend.New(config)
	image := g.Snapshot() // a backend hides its database, but its snapshot is bbolt's transaction
	defer image.Close()
	g.redo.db = TxOf(image).DB()
	g.ledger.tx = hiddenTx(g)
	g.running.Go(g.commitRegularly)
	g.running.Go(g.watchForCycles)
	return g
}

// commitRegularly does the work of the backend's own goroutine, on which catchDamage cannot be set.
func (g *generation) commitRegularly() {
	defer g.file.catchDamage(catchFaults())
	var due <-chan time.Time // nil while the file is idle
	for {
		select {
		case <-g.dirtied:
			if due == nil {
				due = time.After(g.file.config.BatchInterval)
			}
		case <-due:
			due = nil
			if g.dirty.Load() {
				g.ForceCommit()
			}
		case <-g.stop:
			return
		}
	}
}

// OnPreCommitUnsafe implements backend.Hooks. So a lease goes in the same commit as its keys.
func (g *generation) OnPreCommitUnsafe(tx backend.UnsafeReadWriter) {
	if g.redo.db == nil { // it is being opened, and has no writes
		return
	}
	defer g.file.catchDamage(catchFaults())
	for key := range g.revoked {
		g.write(write{deleteKey, schema.Lease, []byte(key), nil})
	}
	clear(g.revoked)
	if g.hooks != nil {
		g.hooks.OnPreCommitUnsafe(hookTx{tx, g})
	}
	g.ledger.seal(g.lost != nil)
	g.redo.beginCommit()
	g.checkBase()
	g.dirty.Store(false)
}

// Close implements backend.Backend. It does not wait for room.
func (g *generation) Close() error {
	g.serving.Store(false)
	close(g.stop)
	g.running.Wait()
	err := g.Backend.Close()
	if g.replaced { // the copy has every write
		return err
	}
	return errors.Join(err, g.lost)
}

// endHooks runs the hooks for the last time, when writes begin to go elsewhere. Otherwise the last
// commit would save the index of entries that this file lacks, and a backup may still be reading it.
// The caller holds the lock of the BatchTx.
func (g *generation) endHooks() {
	if g.hooks != nil {
		g.hooks.OnPreCommitUnsafe(hookTx{g.BatchTx(), g})
		g.hooks = nil
	}
}

// isRevoked reports whether a record is that of a lease which the next commit deletes.
func (g *generation) isRevoked(b backend.Bucket, key []byte) bool {
	return g.revoked[string(key)] && bytes.Equal(b.Name(), schema.Lease.Name())
}

// CommitDeletions lets the next readers see that leases are gone.
func (f *File) CommitDeletions() {
	tx := f.BatchTx()
	tx.Commit()
	// Concurrent readers share a copy of the write buffer, which may still have a lease's grant. A
	// commit does not renew that copy, but any write does.
	tx.LockOutsideApply()
	defer tx.Unlock()
	tx.UnsafeCreateBucket(schema.Lease)
}

// Retire ends a defragmentation, and refuses later ones. After it, another file may take the name.
func (f *File) Retire() {
	f.retire()
	f.defragmenting.Lock() // to wait for it
	defer f.defragmenting.Unlock()
}

// Close implements backend.Backend. It waits for all readers.
func (f *File) Close() error {
	f.Retire()
	<-f.previous
	return f.current.Load().Close()
}

// Size implements backend.Backend.
func (f *File) Size() int64 { return f.current.Load().Size() }

// SizeInUse implements backend.Backend.
func (f *File) SizeInUse() int64 { return f.current.Load().SizeInUse() }

// OpenReadTxN implements backend.Backend.
func (f *File) OpenReadTxN() int64 { return f.current.Load().OpenReadTxN() }

// BatchTx implements backend.Backend.
func (f *File) BatchTx() backend.BatchTx { return writeTx{f} }

// ReadTx implements backend.Backend.
func (f *File) ReadTx() backend.ReadTx { return readTx{f} }

// ForceCommit implements backend.Backend.
func (f *File) ForceCommit() { writeTx{f}.Commit() }

// Defrag implements backend.Backend.
func (f *File) Defrag() error { return f.Defragment(context.Background(), anyDisk{}) }

// ConcurrentReadTx implements backend.Backend. The result goes on reading a file that is replaced.
func (f *File) ConcurrentReadTx() backend.ReadTx {
	f.reading.RLock()
	defer f.reading.RUnlock()
	return &catchingTx{f.current.Load().ConcurrentReadTx(), f}
}

// Snapshot implements backend.Backend. The result goes on reading a file that is replaced.
func (f *File) Snapshot() backend.Snapshot {
	defer f.catchDamage(catchFaults())
	f.writing.Lock()
	defer f.writing.Unlock()
	return f.current.Load().Snapshot()
}

// Hash implements backend.Backend.
func (f *File) Hash(ignores func(bucket, key []byte) bool) (uint32, error) {
	defer f.catchDamage(catchFaults())
	f.reading.RLock()
	g := f.current.Load()
	g.hashing.Add(1)
	f.reading.RUnlock()
	defer g.hashing.Done()
	return g.Hash(ignores)
}

// SetTxPostLockInsideApplyHook implements backend.Backend.
func (f *File) SetTxPostLockInsideApplyHook(hook func()) {
	f.writing.Lock()
	defer f.writing.Unlock()
	f.locked = hook
}

// readTx is the shared read transaction of the current generation.
type readTx struct{ f *File }

func (t readTx) tx() backend.ReadTx { return t.f.current.Load().ReadTx() }

// RLock implements backend.ReadTx, as the other methods do.
func (t readTx) RLock() {
	t.f.reading.RLock()
	t.tx().RLock()
}

func (t readTx) RUnlock() {
	t.tx().RUnlock()
	t.f.reading.RUnlock()
}

func (t readTx) UnsafeRange(b backend.Bucket, key, end []byte, limit int64) (keys, values [][]byte) {
	return t.f.readRange(t.tx(), b, key, end, limit)
}

func (t readTx) UnsafeForEach(b backend.Bucket, visit func(key, value []byte) error) error {
	defer t.f.catchDamage(catchFaults())
	return t.tx().UnsafeForEach(b, visit)
}

// writeTx is the write transaction of the current generation.
type writeTx struct{ f *File }

func (t writeTx) tx() backend.BatchTx { return t.f.current.Load().BatchTx() }

// LockOutsideApply implements backend.BatchTx, as the other methods do. It waits while a copy is too
// far behind.
func (t writeTx) LockOutsideApply() {
	t.f.writing.Lock()
	for t.f.copy != nil && t.f.copy.journalBytes > maxJournal {
		t.f.drained.Wait()
	}
	t.tx().LockOutsideApply()
}

func (t writeTx) LockInsideApply() {
	if t.LockOutsideApply(); t.f.locked != nil {
		t.f.locked()
	}
}

func (t writeTx) Lock() { t.LockOutsideApply() }

func (t writeTx) Unlock() {
	defer t.f.catchDamage(catchFaults())
	t.tx().Unlock()
	t.f.writing.Unlock()
}

func (t writeTx) Commit() {
	defer t.f.catchDamage(catchFaults())
	t.f.writing.Lock()
	defer t.f.writing.Unlock()
	t.tx().Commit()
}

func (t writeTx) CommitAndStop() {
	t.f.Retire()
	t.tx().CommitAndStop()
}

func (t writeTx) UnsafeRange(b backend.Bucket, key, end []byte, limit int64) (keys, values [][]byte) {
	return t.f.readRange(t.tx(), b, key, end, limit)
}

func (t writeTx) UnsafeForEach(b backend.Bucket, visit func(key, value []byte) error) error {
	defer t.f.catchDamage(catchFaults())
	g := t.f.current.Load()
	return g.BatchTx().UnsafeForEach(b, func(key, value []byte) error {
		if g.isRevoked(b, key) {
			return nil
		}
		return visit(key, value)
	})
}

func (t writeTx) UnsafeCreateBucket(b backend.Bucket)           { t.write(write{createBucket, b, nil, nil}) }
func (t writeTx) UnsafeDeleteBucket(b backend.Bucket)           { t.write(write{deleteBucket, b, nil, nil}) }
func (t writeTx) UnsafeDelete(b backend.Bucket, key []byte)     { t.write(write{deleteKey, b, key, nil}) }
func (t writeTx) UnsafePut(b backend.Bucket, key, value []byte) { t.write(write{put, b, key, value}) }
func (t writeTx) UnsafeSeqPut(b backend.Bucket, key, value []byte) {
	t.write(write{putLast, b, key, value})
}

func (t writeTx) write(w write) {
	defer t.f.catchDamage(catchFaults())
	g := t.f.current.Load()
	g.count(w)
	if g.apply(w); t.f.copy != nil {
		t.f.copy.note(w)
	}
}

// write is one change of the file.
type write struct {
	kind       writeKind
	bucket     backend.Bucket
	key, value []byte
}

type writeKind int

const (
	put     writeKind = iota
	putLast           // behind all other keys of its bucket
	deleteKey
	createBucket
	deleteBucket
)

// apply is called with the lock of the generation's BatchTx.
func (g *generation) apply(w write) {
	if w.bucket.ID() == schema.Lease.ID() {
		switch w.kind {
		case deleteKey:
			g.revoked[string(w.key)] = true
			return
		case deleteBucket:
			clear(g.revoked)
		default:
			delete(g.revoked, string(w.key)) // its ID may be granted again
		}
	}
	g.write(w)
}

// write is the only way into the backend's transaction.
func (g *generation) write(w write) {
	if g.lost != nil {
		return
	}
	if g.redo.note(w); len(g.redo.pending) == 1 {
		g.dirty.Store(true)
		wait.Signal(g.dirtied)
	}
	switch tx := g.BatchTx(); w.kind {
	case put:
		tx.UnsafePut(w.bucket, w.key, w.value)
	case putLast:
		tx.UnsafeSeqPut(w.bucket, w.key, w.value)
	case deleteKey:
		tx.UnsafeDelete(w.bucket, w.key)
	case createBucket:
		tx.UnsafeCreateBucket(w.bucket)
	case deleteBucket:
		tx.UnsafeDeleteBucket(w.bucket)
	}
}
