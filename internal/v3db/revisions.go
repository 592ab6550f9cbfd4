package v3db

import (
	"fmt"
	"math"
	"slices"

	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"pando/internal/v3db/dbfile"
)

// checkRevisions ends the process at a key of the file that mvcc would panic over, on goroutines of
// its own. A start catches that panic, and can be repaired.
func (d *Database) checkRevisions(bucket backend.Bucket, keys [][]byte) {
	for _, k := range keys {
		// Two numbers of eight bytes have an underscore between them. A deletion has one more byte.
		sound := (len(k) == revisionBytes || len(k) == revisionBytes+1) && k[8] == '_' && k[0]|k[9] < 0x80
		if !sound && bucket.ID() == schema.Key.ID() && d.IsOpen() {
			dbfile.EndDamaged(d.log, d.path, fmt.Sprintf("a garbled revision: %.18x", k))
		}
	}
}

// scanTx is the read transaction in which mvcc builds its index, and lets watchers catch up.
type scanTx struct {
	backend.ReadTx
	d      *Database
	memory *indexMemory
	// allLag says that the file has replaced another. mvcc counts the watchers that this makes lag
	// only after their first catch-up.
	allLag bool
}

// UnsafeRange implements backend.ReadTx.
func (t *scanTx) UnsafeRange(bucket backend.Bucket, key, end []byte, limit int64) (keys, values [][]byte) {
	scansKeys := bucket.ID() == schema.Key.ID() && end != nil
	if scansKeys && limit == 0 {
		return t.d.fanout.catchUp(t.list, revisionOf(key), revisionOf(end)-1, t.lagging())
	}
	keys, values = t.ReadTx.UnsafeRange(bucket, key, end, limit)
	t.d.checkRevisions(bucket, keys)
	if scansKeys && revisionOf(end) == math.MaxInt64 {
		t.memory.found(keys, values) // only the index is read in parts up to the last possible revision
		dropValues(values)
	}
	return keys, values
}

// list is a listRevisions.
func (t *scanTx) list(first, last int64) (changes, records [][]byte, upTo int64) {
	changes, records, upTo = firstRevisions(t.ReadTx, first, last)
	t.d.checkRevisions(schema.Key, changes)
	return changes, records, upTo
}

// lagging counts the watchers of a catch-up, under mvcc's lock.
func (t *scanTx) lagging() int64 {
	if t.allLag {
		t.allLag = false
		return catchUpWatches
	}
	return laggingWatches()
}

// dropValues spares mvcc a copy of each value, which its index does not need.
func dropValues(records [][]byte) {
	for i, record := range records {
		before, _, after := cutField(record, valueField)
		records[i] = append(slices.Clip(before), after...)
	}
}
