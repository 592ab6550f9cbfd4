package dbfile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	"go.uber.org/zap"

	"pando/internal/host/fsys"
	"pando/internal/wait"
)

// ErrRetired ends a defragmentation at Retire.
var ErrRetired = errors.New("the database has been replaced or closed")

// Disk watches the room for the copy that a defragmentation makes.
type Disk interface {
	// CheckRoom returns an error if the copy must not grow by so many bytes.
	CheckRoom(bytes int64) error
	// Replaced is called when the copy has become the database, before the next write.
	Replaced()
}

type anyDisk struct{}

// CheckRoom implements Disk, as Replaced does.
func (anyDisk) CheckRoom(int64) error { return nil }
func (anyDisk) Replaced()             {}

const (
	// syncBytes is how much is copied between two syncs. One large sync would hold up those of the log.
	syncBytes = 8 << 20
	// catchUpRounds bounds the attempts to get the journal below stepBytes before writers are stopped.
	catchUpRounds = 8
	// fill is how full the pages of the copy are, as in etcd's own.
	fill = 0.9
)

// Defragment replaces the file with a copy that has no free pages.
//
//  1. It copies all buckets in small steps into a file whose name ends in .tmp.N.
//  2. It opens a backend on the copy, and repeats there what has been written meanwhile.
//  3. It stops writers, repeats their last writes, commits, and durably renames the copy.
//
// Until the rename nothing depends on the copy; after a crash the caller removes it. At the rename
// the copy durably has all that the file has, committed or not. After an error the file is as before.
func (f *File) Defragment(ctx context.Context, disk Disk) error {
	f.defragmenting.Lock()
	defer f.defragmenting.Unlock()
	if f.life.Err() != nil {
		return ErrRetired
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(f.life, func() { cancel(ErrRetired) })()
	if !wait.For(ctx, f.previous) { // there may be address space for only two
		return context.Cause(ctx)
	}
	temp, err := os.CreateTemp(filepath.Dir(f.config.Path), filepath.Base(f.config.Path)+".tmp.*")
	if err != nil {
		return err
	}
	d := &defragmentation{File: f, ctx: ctx, disk: disk, path: temp.Name()}
	if err = temp.Close(); err == nil {
		err = observed(d.run)
	}
	if err != nil {
		return errors.Join(err, os.Remove(d.path))
	}
	return nil
}

type defragmentation struct {
	*File
	ctx  context.Context
	disk Disk
	path string // of the copy
}

func (d *defragmentation) run() error {
	if err := d.begin(); err != nil {
		return err
	}
	defer d.end()
	if err := d.copyAll(); err != nil {
		return err
	}
	next, err := d.openCopy()
	if err != nil {
		return err
	}
	for round, replaced := 1, false; !replaced; round++ {
		if err = d.repeat(next, d.take(nil)); err == nil {
			replaced, err = d.replace(next, round == catchUpRounds)
		}
		if err != nil {
			return errors.Join(err, next.Close())
		}
	}
	return nil
}

// begin starts the journal, which at first creates the buckets.
func (d *defragmentation) begin() error {
	defer d.catchDamage(catchFaults())
	d.writing.Lock()
	defer d.writing.Unlock()
	c, g := &copying{}, d.current.Load()
	g.ForceCommit()
	err := g.redo.db.View(func(tx *bolt.Tx) error {
		return tx.ForEach(func(name []byte, _ *bolt.Bucket) error {
			c.todo = append(c.todo, string(name))
			c.note(write{kind: createBucket, bucket: namedBucket(name)})
			return nil
		})
	})
	if err == nil {
		d.copy = c
	}
	return err
}

func (d *defragmentation) end() {
	d.writing.Lock()
	defer d.writing.Unlock()
	d.copy = nil
	d.drained.Broadcast()
}

// take empties the journal. It first calls step, unless that is nil, while nobody writes.
func (d *defragmentation) take(step func(*generation)) []write {
	defer d.catchDamage(catchFaults())
	d.writing.Lock()
	defer d.writing.Unlock()
	if g := d.current.Load(); step != nil {
		g.BatchTx().LockOutsideApply()
		step(g)
		g.BatchTx().Unlock()
	}
	writes := d.copy.journal
	d.copy.journal, d.copy.journalBytes = nil, 0
	d.drained.Broadcast()
	return writes
}

func sizeOf(writes []write) (bytes int64) {
	for _, w := range writes {
		bytes += int64(w.size())
	}
	return bytes
}

// copyAll uses bbolt itself, which returns the errors at which a backend ends the process.
func (d *defragmentation) copyAll() (err error) {
	db, err := bolt.Open(d.path, 0o600, &bolt.Options{NoSync: true, NoGrowSync: true})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	end := beyondAllKeys()
	for done, unsynced := false, int64(0); !done && err == nil; {
		writes := d.take(func(g *generation) {
			d.copy.advance(g, end)
			done = len(d.copy.todo) == 0
		})
		err = db.Update(func(tx *bolt.Tx) error {
			if err := d.prepare(writes); err != nil {
				return err
			}
			return store(tx, writes)
		})
		if unsynced += sizeOf(writes); err == nil && (done || unsynced >= syncBytes) {
			unsynced, err = 0, db.Sync()
		}
	}
	return err
}

// prepare is called before the copy is written to.
func (d *defragmentation) prepare(writes []write) error {
	if d.ctx.Err() != nil {
		return context.Cause(d.ctx)
	}
	return d.disk.CheckRoom(sizeOf(writes))
}

func store(tx *bolt.Tx, writes []write) (err error) {
	for _, w := range writes {
		switch b := tx.Bucket(w.bucket.Name()); {
		case w.kind == createBucket:
			_, err = tx.CreateBucketIfNotExists(w.bucket.Name())
		case w.kind == deleteBucket && b == nil:
		case w.kind == deleteBucket:
			err = tx.DeleteBucket(w.bucket.Name())
		case b == nil:
			err = bolterrors.ErrBucketNotFound
		case w.kind == deleteKey:
			err = b.Delete(w.key)
		default:
			b.FillPercent = fill
			err = b.Put(w.key, w.value)
		}
		if err != nil {
			return fmt.Errorf("writing bucket %s: %w", w.bucket, err)
		}
	}
	return nil
}

func (d *defragmentation) openCopy() (g *generation, err error) {
	defer func() {
		if reason := recover(); reason != nil { // such as too little address space
			err = fmt.Errorf("%s: %v", d.path, reason)
		}
	}()
	return d.openGeneration(d.path), nil
}

// repeat makes writes durable in the copy.
func (d *defragmentation) repeat(next *generation, writes []write) error {
	if err := d.prepare(writes); err != nil {
		return err
	}
	tx := next.BatchTx()
	tx.LockOutsideApply()
	for _, w := range writes {
		next.apply(w)
	}
	tx.Unlock()
	next.ForceCommit()
	return next.lost
}

// replace is the last step. It does nothing if writers would have to wait for much, unless it is
// told to.
func (d *defragmentation) replace(next *generation, anyway bool) (replaced bool, err error) {
	defer d.catchDamage(catchFaults())
	d.writing.Lock()
	defer d.writing.Unlock()
	if d.copy.journalBytes > stepBytes && !anyway {
		return false, nil
	}
	old := d.current.Load()
	next.inherit(old)
	if err := d.repeat(next, d.copy.journal); err != nil {
		return false, err
	}
	old.BatchTx().LockOutsideApply() // no commit may fall between the rename and old.replaced
	defer old.BatchTx().Unlock()
	if err := os.Rename(d.path, d.config.Path); err != nil {
		return false, err
	}
	if err := fsys.OS.SyncDir(filepath.Dir(d.path)); err != nil {
		// As after a failed commit: nobody knows which file a crash would leave.
		d.config.Logger.Fatal("cannot make the defragmented database durable", zap.Error(err))
	}
	next.serving.Store(true)
	d.reading.Lock()
	d.current.Store(next)
	d.reading.Unlock()
	old.replaced = true
	old.endHooks()
	d.disk.Replaced()
	closed := make(chan struct{})
	d.previous = closed
	go func() { // Close waits for it
		defer close(closed)
		old.hashing.Wait()
		if err := old.Close(); err != nil { // which waits for its readers
			d.config.Logger.Error("cannot close the database from before a defragmentation", zap.Error(err))
		}
	}()
	return true, nil
}
