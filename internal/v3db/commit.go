package v3db

import (
	"context"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"
)

// carryOut is the way of every entry into the database: it waits for room, calls write, and
// commits. write uses d.entry, and reports whether the entry has changed the v2 side, too. etcd's
// code panics at what it cannot carry out; that becomes the error.
func (d *Database) carryOut(index, term uint64, need cost, write func() (shared bool)) (err error) {
	d.space.awaitQueuedCompaction(need, d.stop)
	if err := d.awaitRoom(need); err != nil {
		return err
	}
	defer func() {
		if reason := recover(); reason != nil {
			err = fmt.Errorf("the v3 database cannot carry it out: %v", reason)
			d.log.Error("an entry has failed", zap.Uint64("index", index), zap.Error(err), zap.Stack("stack"))
			d.abandon(index, term, err)
		}
	}()
	d.index.SetConsistentApplyingIndex(index, term)
	d.auth.applying(index)
	d.entry.answer = d.newAnswerBudget()
	if shared := write(); d.entry.tx != nil {
		d.unsaved.add(d.backend(), need)
		d.commit(d.entry.tx, shared)
	}
	d.entry.tx, d.entry.answer = nil, nil
	d.advance() // a refused entry has written nothing
	return nil
}

// commit ends the transaction of an entry, which shows it to v3's readers and watchers. An entry
// that has changed the v2 side, too, is published there first. It is durable with the file's next
// commit.
func (d *Database) commit(tx mvcc.TxnWrite, shared bool) {
	if shared {
		d.showing.Lock()
		defer d.showing.Unlock()
		d.sharing.Publish(d.index.ConsistentApplyingIndex())
	}
	d.fanout.end(tx)
}

// AwaitShown returns when v3 shows all that v2 has shown. Linearizable reads do not need it: they
// wait for the end of the batch.
func (d *Database) AwaitShown() {
	d.showing.RLock()
	defer d.showing.RUnlock()
}

// stopWithin is how long a member may take to reach Close after an entry has failed.
const stopWithin = 30 * time.Second

// abandon gives up the file after an entry has failed inside etcd's code. A transaction that was
// begun can neither be rolled back nor be allowed to commit, so it keeps its lock until the process
// ends, as in a crash. A goroutine that waits for that lock must not keep the process alive.
func (d *Database) abandon(index, term uint64, reason error) {
	d.index.SetConsistentIndex(index-1, term) // the next start must not take the entry for done
	d.abandoned = time.AfterFunc(stopWithin, func() {
		d.log.Fatal("the member does not stop after a failed entry", zap.Error(reason))
	})
}

// entryKV is the keys as etcd's applier and lessor know them. The transaction in which they carry
// out an entry stays open when they return. So Database.commit alone makes an entry visible, and
// half of a failed entry never reaches the file. Only the apply goroutine uses it.
type entryKV struct {
	mvcc.WatchableKV
	tx     mvcc.TxnWrite // of the entry at hand, once it writes; it holds the file's lock
	answer *answerBudget // of the entry at hand; nil between entries
	// witnessed wraps tx if there is a Witness. It is used again, so that it costs no allocation.
	witnessed witnessedTxn
	trace     traceutil.Trace // of tx
}

// noSteps is a trace that records nothing. Nobody reads the steps that mvcc notes for each write.
var noSteps = func() (off traceutil.Trace) {
	t := traceutil.TODO()
	t.StepWithFunction(func() { off = *t }, "") // only there are they switched off
	return off
}()

// Write implements mvcc.KV.
func (k *entryKV) Write(trace *traceutil.Trace) mvcc.TxnWrite {
	if k.answer == nil {
		return k.WatchableKV.Write(trace)
	}
	k.trace = noSteps
	tx := k.WatchableKV.Write(&k.trace)
	k.tx = tx
	if k.witnessed.witness != nil {
		k.witnessed.TxnWrite, tx = tx, &k.witnessed
	}
	return boundedTxn{openTxn{tx}, k.answer}
}

// Read implements mvcc.KV.
func (k *entryKV) Read(mode mvcc.ReadTxMode, trace *traceutil.Trace) mvcc.TxnRead {
	if k.answer == nil {
		return k.WatchableKV.Read(mode, trace)
	}
	return comparingKV{k.WatchableKV, k.answer.comparisons}.Read(mode, trace)
}

// Rev implements mvcc.KV. It is the revision after the entry, which its answer names.
func (k *entryKV) Rev() int64 {
	if k.tx == nil {
		return k.WatchableKV.Rev()
	}
	return k.tx.Rev() + int64(min(1, len(k.tx.Changes())))
}

// openTxn is a transaction that its user cannot end. It reads with rangeWithLeases.
type openTxn struct{ mvcc.TxnWrite }

// Range implements mvcc.ReadView.
func (t openTxn) Range(ctx context.Context, key, end []byte, o mvcc.RangeOptions) (*mvcc.RangeResult, error) {
	return rangeWithLeases(ctx, t.TxnWrite, key, end, o)
}

// End implements mvcc.TxnWrite.
func (openTxn) End() {}

// Witness is told what entries do, by the apply goroutine. It must not keep or change a key.
type Witness interface {
	// Executing comes before a request is carried out. Writes that a share repeats come without it.
	Executing(index uint64, r *pb.InternalRaftRequest)
	Put(revision int64, key []byte)
	// Deleted is called if keys were there. end is nil for one key, and empty for all from key on.
	Deleted(revision int64, key, end []byte, count int64)
}

// witnessedTxn tells a Witness of its writes.
type witnessedTxn struct {
	mvcc.TxnWrite
	witness Witness
}

// Put implements mvcc.WriteView.
func (t *witnessedTxn) Put(key, value []byte, id lease.LeaseID) (revision int64) {
	revision = t.TxnWrite.Put(key, value, id)
	t.witness.Put(revision, key)
	return revision
}

// DeleteRange implements mvcc.WriteView.
func (t *witnessedTxn) DeleteRange(key, end []byte) (count, revision int64) {
	if count, revision = t.TxnWrite.DeleteRange(key, end); count > 0 {
		t.witness.Deleted(revision, key, end, count)
	}
	return count, revision
}
