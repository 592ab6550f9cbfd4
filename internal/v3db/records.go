package v3db

import (
	"encoding/binary"
	"path/filepath"
	"slices"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/backend"

	"pando/internal/host/fsys"
	"pando/snapshot"
	"pando/store/share"
)

// records is the bucket that says what entries did to the v2 side, by their index. A start replays
// the v2 side from a snapshot, and the database, which is further ahead, cannot carry out those
// entries again. Each member drops records when its own snapshots allow it, so the bucket differs
// between members. etcd ignores it. The record of a refused end of a share holds the name of the
// leased key: see FirstLeased.
//
// The last record that was dropped stays as an empty one, which shows how far records are missing.
type records struct{}

// ID implements backend.Bucket, as the other methods do. etcd's own are small numbers.
func (records) ID() backend.BucketID    { return 1000 }
func (records) Name() []byte            { return []byte("pando_shared") }
func (records) String() string          { return "pando_shared" }
func (records) IsSafeRangeBucket() bool { return true }

func recordKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

func recordIndex(key []byte) uint64 { return binary.BigEndian.Uint64(key) }

// recordOverhead is the size of a record's key and of bbolt's header for it.
const recordOverhead = 8 + 16

// recordLog keeps that bucket.
type recordLog struct {
	file    *liveFile
	sharing *share.Sharing
	options *Options
	bytes   atomic.Int64 // of all records
}

// keep puts a record into the transaction at hand, whose lock is held.
func (l *recordLog) keep(index uint64, record []byte) {
	if len(record) > 0 {
		l.file.backend().BatchTx().UnsafeSeqPut(records{}, recordKey(index), record)
		l.bytes.Add(int64(len(record) + recordOverhead))
	}
}

// find returns a copy of an entry's record, or nil.
func (l *recordLog) find(index uint64) []byte {
	tx := l.file.backend().ReadTx()
	tx.RLock()
	defer tx.RUnlock() // the record is a part of the mapped file
	return slices.Clone(valueIn(tx, records{}, recordKey(index)))
}

// replay repeats on the v2 side an entry whose effect the database has already.
func (l *recordLog) replay(index, term uint64) error {
	record := l.find(index)
	if record == nil {
		return nil
	}
	if err := l.sharing.Again(index, term, record); err != nil {
		return err
	}
	l.sharing.Publish(index, term) // or the events of the whole log would wait in memory
	return nil
}

// forget drops the records that two snapshots cover: a start falls back on the second if the
// newest is damaged. A snapshot that was received and is not installed yet does not count.
func (l *recordLog) forget() {
	names, _ := snapshot.Names(fsys.OS, filepath.Dir(l.file.path)) // after an error, all records stay
	var usable []uint64
	for _, name := range names {
		if at, _ := snapshot.ParseName(name); at.Index <= l.file.index.ConsistentIndex() {
			usable = append(usable, at.Index)
		}
	}
	if len(usable) >= 2 {
		l.trim(min(usable[1], l.options.RecordsCopied()))
	}
}

// trim drops the records up to an index and counts the rest. It also drops those ahead of
// the database, which are of another log: etcd's restore of a snapshot begins a new one.
func (l *recordLog) trim(upTo uint64) {
	l.file.index.ConsistentIndex() // which reads it from the file, if nobody has yet
	tx := l.file.backend().BatchTx()
	tx.LockOutsideApply()
	defer tx.Unlock()
	var dropped [][]byte
	var emptied []byte
	kept, last := 0, l.file.index.UnsafeConsistentIndex()
	from, to := recordKey(upTo), recordKey(last)
	_ = tx.UnsafeForEach(records{}, func(key, record []byte) error { // the visitor never fails
		switch {
		case slices.Compare(key, to) > 0:
			dropped = append(dropped, slices.Clone(key))
		case len(record) == 0:
			emptied = slices.Clone(key)
		case slices.Compare(key, from) <= 0:
			if emptied != nil && len(dropped) == 0 {
				dropped = append(dropped, emptied)
			}
			emptied = slices.Clone(key)
			dropped = append(dropped, emptied)
		default:
			kept += len(record) + recordOverhead
		}
		return nil
	})
	for _, key := range dropped {
		tx.UnsafeDelete(records{}, key)
	}
	if emptied != nil && len(dropped) > 0 {
		tx.UnsafePut(records{}, emptied, nil)
	}
	l.bytes.Store(int64(kept))
}

// lacks reports whether the file, which is not open yet, has dropped the record of an entry after
// one index and up to another.
func (l *recordLog) lacks(after, upTo uint64) bool {
	return l.file.peek(func(tx *bolt.Tx) bool {
		bucket := tx.Bucket(records{}.Name())
		if bucket == nil {
			return false
		}
		key, record := bucket.Cursor().Seek(recordKey(after + 1))
		return key != nil && len(record) == 0 && recordIndex(key) <= upTo
	})
}

// fewRecords is how many bytes of records are never worth a snapshot.
const fewRecords = 256 << 10

// excess returns the size of the records if they take an eighth of the quota or two thirds
// of the file, and otherwise 0.
func (l *recordLog) excess() int64 {
	size, quota := l.bytes.Load(), l.options.QuotaBytes
	if size > fewRecords && (quota > 0 && size > quota/8 || size > l.file.backend().SizeInUse()/3*2) {
		return size
	}
	return 0
}

// Reclaim frees the room that is kept to replay writes to shared directories, if that is much. It
// returns how many bytes wait for further snapshots of the v2 state, or 0 if they are too few to
// take one. Any goroutine may call it while the database is open.
func (d *Database) Reclaim() (waiting int64) {
	d.withFile(func(b backend.Backend) {
		if d.records.excess() > 0 {
			d.records.forget()
			d.unsaved.save(b)
			d.unsaved.settle(b, func() bool { return false }) // an idle server commits nothing more
			waiting = d.records.excess()
		}
	})
	return waiting
}
