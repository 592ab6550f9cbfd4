package dbfile

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"syscall"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"pando/internal/host/fsys"
	"pando/snapshot/boltfile"
)

// etcd's backend logs a failed commit as fatal, and relies on its logger to end the process. At
// that point bbolt has rolled the transaction back, and the backend still holds the locks of its
// readers and writers. So the logger that it gets here repeats the transaction's writes, and returns
// when they are durable. The backend then goes on as after a slow commit.

// Retry calls commit until that no longer fails for lack of room. An error ends the process.
type Retry func(commit func() error) error

// The backend's messages.
const (
	commitFailed  = "failed to commit tx"
	bucketMissing = "failed to find a bucket"
)

// maxKeptWrites bounds the memory for writes that is kept between commits (a count).
const maxKeptWrites = 1 << 14

// redo has what it takes to repeat a commit. The lock of the backend's BatchTx guards it.
type redo struct {
	db         *bolt.DB
	pending    []write // since the last commit began
	committing []write
	base       int // the ID of the transaction that committing follows
}

// note keeps a write. The backend keeps the bytes of a put, too, so its caller leaves them alone.
func (r *redo) note(w write) {
	if w.kind == deleteKey {
		w.key = bytes.Clone(w.key) // it may be a part of the mapped file
	}
	r.pending = append(r.pending, w)
}

// beginCommit is called after the last write of a transaction.
func (r *redo) beginCommit() {
	if clear(r.committing); cap(r.committing) > maxKeptWrites {
		r.committing = nil
	}
	r.committing, r.pending = r.pending, r.committing[:0]
	_ = r.db.View(func(tx *bolt.Tx) error { // it fails only if the commit does
		r.base = tx.ID()
		return nil
	})
}

// assess looks at the file after a commit has failed. It returns nil if the commit would have
// changed nothing, and an error of which fsys.NoRoom is true if it can be repeated.
func (r *redo) assess(failure error) error {
	if failure = withErrno(failure); !fsys.NoRoom(failure) {
		return failure
	}
	return r.db.View(func(tx *bolt.Tx) error {
		if tx.ID() != r.base { // another attempt could overwrite pages of the state that is durable
			return fmt.Errorf("the last sync of a commit has failed: %v", failure)
		}
		if slices.ContainsFunc(r.committing, func(w write) bool { return w.changes(tx) }) {
			return failure
		}
		return nil
	})
}

// commit repeats the writes, durably.
func (r *redo) commit(sums boltfile.Seal) error {
	return r.assess(r.db.Update(func(tx *bolt.Tx) error { return cmp.Or(store(tx, r.committing), sums.Write(tx)) }))
}

// withErrno restores the cause of a failure to make the file longer. bbolt keeps only its text.
func withErrno(err error) error {
	if err == nil {
		return nil
	}
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG} {
		if text, ok := strings.CutSuffix(err.Error(), errno.Error()); ok {
			return fmt.Errorf("%s%w", text, errno)
		}
	}
	return err
}

func (w write) changes(tx *bolt.Tx) bool {
	b := tx.Bucket(w.bucket.Name())
	if b == nil || w.kind == deleteBucket {
		return true
	}
	if w.kind == createBucket {
		return false
	}
	key, value := b.Cursor().Seek(w.key)
	if w.kind == deleteKey {
		return bytes.Equal(key, w.key)
	}
	return !bytes.Equal(key, w.key) || !bytes.Equal(value, w.value)
}

// rescue is the end of what a generation's backend logs as a panic or as fatal.
type rescue struct {
	g     *generation
	retry Retry
	log   *zap.Logger
}

// logger drops the lower levels: bbolt would report each attempt.
func (r rescue) logger() *zap.Logger {
	return zap.NewNop().WithOptions(zap.WithPanicHook(r), zap.WithFatalHook(r))
}

// OnWrite implements zapcore.CheckWriteHook.
func (r rescue) OnWrite(entry *zapcore.CheckedEntry, fields []zap.Field) {
	if entry.Message == bucketMissing {
		r.g.file.endDamaged(entry.Message)
	}
	var failure error
	if entry.Message == commitFailed && len(fields) == 1 {
		failure, _ = fields[0].Interface.(error)
	}
	if failure == nil {
		r.log.Log(entry.Level, entry.Message, fields...)
		return
	}
	if r.g.replaced { // gocryptfs, for example, cannot sync a file that has lost its name
		r.g.lost = failure
		return
	}
	if failure = r.g.redo.assess(failure); fsys.NoRoom(failure) {
		if !r.g.serving.Load() {
			r.g.lost = failure
			return
		}
		failure = r.retry(func() error { return r.g.redo.commit(r.g.ledger.sealed) })
	}
	if failure != nil {
		r.log.Fatal("cannot commit the v3 database; the next start repeats its last writes from the log",
			zap.Error(failure))
	}
}

// hookTx is the transaction that hooks get, so that their writes are repeated, too.
type hookTx struct {
	backend.UnsafeReader
	g *generation
}

// UnsafeCreateBucket implements backend.UnsafeWriter, as the other methods do.
func (t hookTx) UnsafeCreateBucket(b backend.Bucket)        { t.g.write(write{createBucket, b, nil, nil}) }
func (t hookTx) UnsafeDeleteBucket(b backend.Bucket)        { t.g.write(write{deleteBucket, b, nil, nil}) }
func (t hookTx) UnsafeDelete(b backend.Bucket, k []byte)    { t.g.write(write{deleteKey, b, k, nil}) }
func (t hookTx) UnsafePut(b backend.Bucket, k, v []byte)    { t.g.write(write{put, b, k, v}) }
func (t hookTx) UnsafeSeqPut(b backend.Bucket, k, v []byte) { t.g.write(write{putLast, b, k, v}) }
