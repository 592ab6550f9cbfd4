package v3db

import (
	"bytes"
	"encoding/binary"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"google.golang.org/protobuf/proto"

	"pando/internal/v3db/dbfile"
	"pando/internal/v3db/keycount"
	"pando/store/quota"
)

// compactionPace halves both etcd's steps and its pauses, because a write may wait for a whole step.
// Each step is a commit, so smaller ones would cost a slow disk too many syncs.
var compactionPace = mvcc.StoreConfig{
	CompactionBatchLimit:    500,
	CompactionSleepInterval: 5 * time.Millisecond,
}

// openKeys has mvcc read the keys of a file. If it had another file before, its watches go on.
func (d *Database) openKeys(b backend.Backend) error {
	memory := newIndexMemory(finishedCompaction(b))
	tx := &mvccTx{
		BatchTx: b.BatchTx(), file: b, latest: &d.revision, counts: d.counts,
		memory: memory, account: d.space.account, check: d.checkRevisions,
	}
	file := mvccBackend{b, tx, &scanTx{ReadTx: b.ReadTx(), d: d, memory: memory, allLag: d.kv != nil}}
	d.counts.Suspend()
	if d.kv == nil {
		d.kv = mvcc.New(d.log.WithOptions(zap.Hooks(d.explainDamage)), file, d.lessor, compactionPace)
	} else if err := d.kv.Restore(file); err != nil {
		return err
	}
	memory.countKeys(d.kv)
	d.space.index.Store(memory)
	d.revision.Store(d.kv.Rev())
	d.counts.Resume(d.kv.Rev())
	return nil
}

// finishedCompaction is the revision of the file's last complete compaction, or 0.
func finishedCompaction(b backend.Backend) int64 {
	tx := b.BatchTx()
	tx.LockOutsideApply()
	defer tx.Unlock()
	revision, _ := mvcc.UnsafeReadFinishedCompact(tx)
	return revision
}

// explainDamage follows the messages with which mvcc gives up over a record that is gone or garbled.
func (d *Database) explainDamage(e zapcore.Entry) error {
	if e.Message == "range failed to find revision pair" || e.Message == "failed to unmarshal mvccpb.KeyValue" {
		dbfile.EndDamaged(d.log, d.path, e.Message)
	}
	return nil
}

// mvccBackend is the database file as mvcc sees it. It adds five things.
//
// It protects recreated keys. One revision may delete a key and put it again. A compaction at
// exactly that revision takes the deletion for the key's last change and removes the put from the
// file, but not from the index: the next read would end the process, and the key would be lost.
// The protection also covers compactions that are replayed from a log or resumed at a start.
//
// It publishes the latest revision. mvcc's own Rev waits for commits.
//
// It reports each creation and deletion of a key to the index that counts keys.
//
// It counts the memory of mvcc's index, and lets the garbage collector keep up with many changes.
//
// It withholds history that is too large for the watchers that catch up.
type mvccBackend struct {
	backend.Backend
	tx   *mvccTx
	scan *scanTx
}

// ReadTx implements backend.Backend.
func (f mvccBackend) ReadTx() backend.ReadTx { return f.scan }

// BatchTx implements backend.Backend.
func (f mvccBackend) BatchTx() backend.BatchTx { return f.tx }

// mvccTx is the write transaction of a mvccBackend. The transaction's lock guards its fields.
type mvccTx struct {
	backend.BatchTx
	file       backend.Backend
	latest     *atomic.Int64
	counts     *keycount.Index
	memory     *indexMemory
	account    *quota.Account
	check      func(backend.Bucket, [][]byte)
	writing    int64                  // the revision that Unlock publishes, or 0
	compacting int64                  // the revision of the last compaction that began
	spared     map[mvcc.Revision]bool // its recreated keys; nil until they are needed
}

// UnsafeSeqPut implements backend.BatchTx. mvcc records each change of a key with it.
func (t *mvccTx) UnsafeSeqPut(bucket backend.Bucket, key, value []byte) {
	if bucket.ID() == schema.Key.ID() {
		t.writing = mvcc.BytesToRev(key).Main
		name, created := recordField(value, keyField), creates(value)
		if mvcc.IsTombstone(key) {
			t.counts.Change(t.writing, name, -1)
		} else if created {
			t.counts.Change(t.writing, name, 1)
		}
		t.memory.wrote(key, name, created)
		t.account.AwaitCollection(len(value) + KeyOverhead)
	}
	t.BatchTx.UnsafeSeqPut(bucket, key, value)
}

// Unlock implements backend.BatchTx. mvcc holds new readers back until it returns.
func (t *mvccTx) Unlock() {
	if t.writing != 0 {
		t.latest.Store(t.writing)
		t.writing = 0
	}
	t.BatchTx.Unlock()
}

// UnsafeRange implements backend.BatchTx. Only a compaction scans up to a bare revision number,
// the one after its own. The file cannot tell which compaction runs: a later one may be scheduled.
func (t *mvccTx) UnsafeRange(bucket backend.Bucket, key, end []byte, limit int64) (keys, values [][]byte) {
	compacts := len(end) == 8 && bucket.ID() == schema.Key.ID()
	if compacts {
		t.preload(key, end, limit)
		if revision := int64(binary.BigEndian.Uint64(end)) - 1; revision != t.compacting {
			t.compacting, t.spared = revision, nil
			t.memory.begin(revision)
		}
	}
	keys, values = t.BatchTx.UnsafeRange(bucket, key, end, limit)
	t.check(bucket, keys)
	if compacts {
		t.memory.reached(keys, values)
	}
	return keys, values
}

// UnsafePut implements backend.BatchTx. mvcc marks the end of a compaction with it.
func (t *mvccTx) UnsafePut(bucket backend.Bucket, key, value []byte) {
	if bucket.ID() == schema.Meta.ID() && bytes.Equal(key, schema.FinishedCompactKeyName) {
		t.memory.compacted(revisionOf(value))
	}
	t.BatchTx.UnsafePut(bucket, key, value)
}

// preload reads the records of a compaction's next step without the lock, so that no write waits
// while old pages come from the disk. The step has done nothing since it took the lock.
func (t *mvccTx) preload(key, end []byte, limit int64) {
	t.Unlock()
	defer t.LockOutsideApply()
	tx := t.file.ConcurrentReadTx()
	defer tx.RUnlock()
	tx.UnsafeRange(schema.Key, key, end, limit) // package dbfile touches each page of the result
}

// UnsafeDelete implements backend.BatchTx.
func (t *mvccTx) UnsafeDelete(bucket backend.Bucket, key []byte) {
	if bucket.ID() == schema.Key.ID() && mvcc.BytesToRev(key).Main == t.compacting {
		if t.spared == nil {
			t.spared = recreated(t.BatchTx, t.compacting)
		}
		if t.spared[mvcc.BytesToRev(key)] {
			return
		}
	}
	if bucket.ID() == schema.Key.ID() {
		t.memory.removed(key)
	}
	t.BatchTx.UnsafeDelete(bucket, key)
}

// recreated finds the keys that a revision deletes and that exist after it. It returns their puts.
func recreated(tx backend.UnsafeReader, revision int64) map[mvcc.Revision]bool {
	changes, values, _ := firstRevisions(tx, revision, revision)
	puts := map[mvcc.Revision]bool{}
	deleted := map[string]mvcc.Revision{} // with the last change of each
	for i, change := range changes {
		var kv mvccpb.KeyValue
		if proto.Unmarshal(values[i], &kv) != nil {
			continue // it names no key to protect
		}
		at, isPut := mvcc.BytesToRev(change), kv.ModRevision != 0
		before, wasDeleted := deleted[string(kv.Key)]
		if isPut && !wasDeleted {
			continue
		}
		delete(puts, before)
		deleted[string(kv.Key)] = at
		if isPut {
			puts[at] = true
		}
	}
	return puts
}
