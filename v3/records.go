package v3

import (
	"encoding/binary"
	"path/filepath"
	"slices"

	"go.etcd.io/etcd/server/v3/storage/backend"

	"pando/fsys"
	"pando/snapshot"
)

// records is the bucket that says what entries did to the v2 side, by their index. A start replays
// the v2 side from a snapshot, and the database, which is further ahead, cannot carry out those
// entries again. Each member drops records when its own snapshots allow it, so the bucket differs
// between members. etcd ignores it.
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

// keep puts a record into the transaction at hand, whose lock is held.
func (d *Database) keep(index uint64, record []byte) {
	if record != nil {
		d.backend().BatchTx().UnsafeSeqPut(records{}, recordKey(index), record)
		d.recordBytes.Add(int64(len(record) + recordOverhead))
	}
}

// replayRecord repeats on the v2 side an entry whose effect the database has already.
func (d *Database) replayRecord(index, term uint64) error {
	tx := d.backend().ReadTx()
	tx.RLock()
	defer tx.RUnlock() // the record is a part of the mapped file
	_, found := tx.UnsafeRange(records{}, recordKey(index), nil, 0)
	if len(found) == 0 {
		return nil
	}
	return d.sharing.Again(index, term, found[0])
}

// forgetRecords drops the records that two snapshots cover: a start falls back on the second if the
// newest is damaged. A snapshot that was received and is not installed yet does not count.
func (d *Database) forgetRecords() {
	names, _ := snapshot.Names(fsys.OS, filepath.Dir(d.path)) // after an error, all records stay
	var usable []uint64
	for _, name := range names {
		if at, _ := snapshot.ParseName(name); at.Index <= d.index.ConsistentIndex() {
			usable = append(usable, at.Index)
		}
	}
	if len(usable) >= 2 {
		d.trimRecords(min(usable[1], d.recordsCopied()))
	}
}

// trimRecords drops the records up to an index and counts the rest. It also drops those ahead of
// the database, which are of another log: etcd's restore of a snapshot begins a new one.
func (d *Database) trimRecords(upTo uint64) {
	d.index.ConsistentIndex() // which reads it from the file, if nobody has yet
	tx := d.backend().BatchTx()
	tx.LockOutsideApply()
	defer tx.Unlock()
	var dropped [][]byte
	kept, last := 0, d.index.UnsafeConsistentIndex()
	from, to := recordKey(upTo), recordKey(last)
	_ = tx.UnsafeForEach(records{}, func(key, record []byte) error { // the visitor never fails
		if slices.Compare(key, from) <= 0 || slices.Compare(key, to) > 0 {
			dropped = append(dropped, slices.Clone(key))
		} else {
			kept += len(record) + recordOverhead
		}
		return nil
	})
	for _, key := range dropped {
		tx.UnsafeDelete(records{}, key)
	}
	d.recordBytes.Store(int64(kept))
}

// fewRecords is how many bytes of records are never worth a snapshot.
const fewRecords = 256 << 10

// excessRecords returns the size of the records if they take an eighth of the quota or two thirds
// of the file, and otherwise 0.
func (d *Database) excessRecords() int64 {
	size, quota := d.recordBytes.Load(), d.options.QuotaBytes
	if size > fewRecords && (quota > 0 && size > quota/8 || size > d.backend().SizeInUse()/3*2) {
		return size
	}
	return 0
}

// Reclaim frees the room that is kept to replay writes to shared directories, if that is much. It
// returns how many bytes wait for further snapshots of the v2 state, or 0 if they are too few to
// take one. Any goroutine may call it while the database is open.
func (d *Database) Reclaim() (waiting int64) {
	d.withFile(func(b backend.Backend) {
		if d.excessRecords() > 0 {
			d.forgetRecords()
			d.unsaved.save(b)
			waiting = d.excessRecords()
		}
	})
	return waiting
}
