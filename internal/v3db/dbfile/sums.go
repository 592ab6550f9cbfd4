package dbfile

import (
	"bytes"
	"reflect"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"pando/snapshot/boltfile"
)

// ledger follows the checksums of a generation. It goes on from the stored ones, and never from
// what the file holds, so damage stays visible through commits and defragmentations. The lock of
// the backend's BatchTx guards it.
//
// It counts a write when a user makes it. The hooks write the log position to each generation
// separately, so that is added at each commit.
type ledger struct {
	tx      **bolt.Tx     // where the backend keeps its write transaction
	known   bool          // false in a copy that is not complete
	running boltfile.Seal // without the log position
	sealed  boltfile.Seal // of the last commit that began
	before  boltfile.Seal // of the one before
}

// hiddenTx finds bbolt's transaction in a backend, which has no call for sequence numbers.
func hiddenTx(b backend.Backend) **bolt.Tx {
	return (**bolt.Tx)(reflect.ValueOf(b.BatchTx()).Elem().FieldByName("tx").Addr().UnsafePointer())
}

// begin takes over the seal of a file. One without a seal is taken as it is.
func (l *ledger) begin(tx *bolt.Tx) error {
	var valid bool
	if l.sealed, valid = boltfile.ReadSeal(tx); !valid {
		l.sealed = boltfile.ComputeSeal(tx)
	}
	l.running, l.known = l.sealed.Minus(positionIn(tx)), true
	return nil
}

// inherit gives a copy the checksums of its original, while nobody writes to that.
func (g *generation) inherit(original *generation) {
	tx := g.BatchTx()
	tx.LockOutsideApply()
	defer tx.Unlock()
	g.ledger.running, g.ledger.known = original.ledger.running, true
	g.write(write{kind: createBucket, bucket: schema.Meta}) // the backend skips a commit without writes
}

func positionIn(tx *bolt.Tx) boltfile.Seal {
	meta := schema.Meta.Name()
	return stored(tx, meta, schema.MetaConsistentIndexKeyName).Plus(stored(tx, meta, schema.MetaTermKeyName))
}

func (w write) setsPosition() bool {
	return w.bucket.ID() == schema.Meta.ID() &&
		(bytes.Equal(w.key, schema.MetaConsistentIndexKeyName) || bytes.Equal(w.key, schema.MetaTermKeyName))
}

// stored returns the share of a record, which is zero if there is none.
func stored(tx *bolt.Tx, bucket, key []byte) boltfile.Seal {
	if b := tx.Bucket(bucket); b != nil {
		if found, value := b.Cursor().Seek(key); bytes.Equal(found, key) {
			return boltfile.SealOf(bucket, key, value)
		}
	}
	return boltfile.Seal{}
}

// count is called before a write is applied.
func (g *generation) count(w write) {
	tx, name, sums := *g.ledger.tx, w.bucket.Name(), &g.ledger.running
	switch {
	case w.kind == putLast && w.bucket.ID() == schema.Key.ID(): // a revision is written only once
		*sums = sums.Plus(boltfile.SealOf(name, w.key, w.value))
	case w.kind == createBucket:
		if tx.Bucket(name) == nil {
			*sums = sums.Plus(boltfile.SealOf(name, nil, nil))
		}
	case w.kind == deleteBucket:
		if b := tx.Bucket(name); b != nil {
			*sums = sums.Minus(boltfile.SealOf(name, nil, nil))
			_ = b.ForEach(func(key, _ []byte) error { // it fails only if this does
				g.count(write{deleteKey, w.bucket, key, nil})
				return nil
			})
		}
	case !w.setsPosition():
		if !g.isRevoked(w.bucket, w.key) {
			*sums = sums.Minus(stored(tx, name, w.key))
		}
		if w.kind != deleteKey {
			*sums = sums.Plus(boltfile.SealOf(name, w.key, w.value))
		}
	}
}

// seal is called after the last write of a transaction. lost says that the commit before has
// failed for good, and that nothing was written since.
func (l *ledger) seal(lost bool) {
	if !l.known {
		return
	}
	if lost {
		l.sealed = l.before
	} else {
		l.before, l.sealed = l.sealed, l.running.Plus(positionIn(*l.tx))
	}
	_ = l.sealed.Write(*l.tx) // it fails only on a transaction that has ended
}
