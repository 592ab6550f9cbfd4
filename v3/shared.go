package v3

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
	"path/filepath"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/fsys"
	"pando/share"
	"pando/snapshot"
	"pando/store"
)

// sharedKV is the keys as those that carry out entries know them. What they write in shared directories is done on the v2 side, too,
// before readers see it here.
type sharedKV struct {
	mvcc.WatchableKV
	d *Database
}

// Write implements mvcc.KV.
func (k sharedKV) Write(trace *traceutil.Trace) mvcc.TxnWrite {
	tx := k.WatchableKV.Write(trace)
	if !k.d.sharing.Any() {
		return tx
	}
	return &sharedTxn{tx, k.d}
}

// sharedTxn is a transaction that holds the lock of the database.
type sharedTxn struct {
	mvcc.TxnWrite
	d *Database
}

// End implements mvcc.TxnWrite.
func (t *sharedTxn) End() {
	changes := t.Changes()
	last := make(map[string]int, len(changes)) // a transaction may put a key and then delete all there are
	for i, kv := range changes {
		last[string(kv.Key)] = i
	}
	var writes []share.Write
	for i, kv := range changes {
		if last[string(kv.Key)] == i {
			writes = append(writes, share.Write{Key: string(kv.Key), Value: string(kv.Value), Delete: kv.ModRevision == 0})
		}
	}
	index, term := t.d.index.ConsistentApplyingIndex()
	t.d.keep(index, t.d.sharing.FromV3(index, term, writes, t.d.revoking))
	t.TxnWrite.End()
}

// records is the part of the database that says what entries did to the v2 side. etcd passes over it.
type records struct{}

// ID implements backend.Bucket, as the other methods do. etcd's own are small numbers.
func (records) ID() backend.BucketID    { return 1000 }
func (records) Name() []byte            { return []byte("pando_shared") }
func (records) String() string          { return "pando_shared" }
func (records) IsSafeRangeBucket() bool { return true }

func recordKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

// keep puts a record into the transaction at hand, whose lock is held.
func (d *Database) keep(index uint64, record []byte) {
	if record == nil {
		return
	}
	d.backend().BatchTx().UnsafePut(records{}, recordKey(index), record)
}

// again does on the v2 side what an entry did, whose effect the database has already.
func (d *Database) again(index, term uint64) error {
	tx := d.backend().ReadTx()
	tx.RLock()
	_, found := tx.UnsafeRange(records{}, recordKey(index), nil, 0)
	tx.RUnlock()
	if len(found) == 0 {
		return nil
	}
	return d.sharing.Again(index, term, found[0])
}

// forgetRecords removes those of entries that no log is replayed from any more: there are two newer snapshots of the v2 state. The image of
// a backup is none.
func (d *Database) forgetRecords() {
	names, err := snapshot.Names(fsys.OS, filepath.Dir(d.path))
	if err != nil || len(names) < 2 {
		return // the next snapshot is another chance
	}
	second, _ := snapshot.ParseName(names[1])
	tx := d.backend().BatchTx()
	tx.LockOutsideApply()
	defer tx.Unlock()
	deleteRecords(tx, 0, second.Index+1)
}

// deleteRecords deletes the records from an index on, up to another one. There are none if nothing was ever shared.
func deleteRecords(tx backend.BatchTx, from, end uint64) {
	var keys [][]byte
	_ = tx.UnsafeForEach(records{}, func(key, _ []byte) error {
		if index := binary.BigEndian.Uint64(key); from <= index && index < end {
			keys = append(keys, slices.Clone(key))
		}
		return nil
	})
	for _, key := range keys {
		tx.UnsafeDelete(records{}, key)
	}
}

// Mirror does what a v2 command means for shared directories, in one transaction. publish is called before readers see it. The error is
// ErrStopped.
func (d *Database) Mirror(index, term uint64, writes []share.Write, publish func()) error {
	if len(writes) == 0 || index <= d.index.ConsistentIndex() {
		return nil
	}
	if err := d.awaitRoom(size(writes)); err != nil {
		return err
	}
	d.index.SetConsistentApplyingIndex(index, term)
	d.auth.applying(index)
	tx := d.kv.Write(traceutil.TODO())
	d.write(tx, writes)
	publish()
	tx.End()
	return nil
}

// size is about how many bytes the writes take.
func size(writes []share.Write) (sum int) {
	for _, w := range writes {
		sum += len(w.Key) + len(w.Value)
	}
	return sum
}

func (d *Database) write(tx mvcc.TxnWrite, writes []share.Write) {
	for _, w := range writes {
		switch {
		case w.Delete && w.End != "":
			tx.DeleteRange([]byte(w.Key), []byte(w.End))
		case w.Delete:
			tx.DeleteRange([]byte(w.Key), nil)
		case !w.Refresh || d.lessor.GetLease(lease.LeaseItem{Key: w.Key}) != lease.NoLease:
			tx.Put([]byte(w.Key), []byte(w.Value), lease.NoLease)
		}
	}
}

// Share carries out the command by which a directory begins to be shared.
func (d *Database) Share(index, term uint64, c store.Command) (store.Result, error) {
	if !d.IsOpen() {
		return store.Result{}, errors.New("it shares a directory with the v3 API, which was never opened")
	}
	if index <= d.index.ConsistentIndex() {
		return store.Result{}, d.again(index, term)
	}
	found, err := d.kv.Range(context.Background(), []byte(c.Path+"/"), []byte(c.Path+"0"), mvcc.RangeOptions{})
	if err != nil {
		return store.Result{}, err
	}
	keys := make(map[string]string, len(found.KVs))
	for _, kv := range found.KVs {
		keys[string(kv.Key)] = string(kv.Value)
	}
	if err := d.awaitRoom(0); err != nil {
		return store.Result{}, err
	}
	d.index.SetConsistentApplyingIndex(index, term)
	d.auth.applying(index)
	tx := d.kv.Write(traceutil.TODO())
	d.backend().BatchTx().UnsafeCreateBucket(records{})         // also if it is refused: whoever replays that looks there
	deleteRecords(d.backend().BatchTx(), index, math.MaxUint64) // of another log: etcd's restore of a snapshot begins a new one
	result, writes, record := d.sharing.Begin(index, term, c, share.Side{Keys: keys, Auth: d.auth.IsAuthEnabled()})
	d.write(tx, writes)
	d.keep(index, record)
	tx.End()
	return result, nil
}

// admitShared refuses a request that the v2 side of a shared directory cannot follow, before anything of it is done.
func (d *Database) admitShared(r *pb.InternalRaftRequest) error {
	var writes []share.Write
	switch {
	case r.Put != nil:
		writes = appendPut(writes, r.Put)
	case r.Txn != nil:
		read := d.kv.Read(mvcc.SharedBufReadTxMode, traceutil.TODO())
		writes = appendTxn(writes, read, r.Txn)
		read.End()
	}
	var refused *share.Refusal
	if !errors.As(d.sharing.Admit(writes), &refused) || !d.mayKnow(r) {
		return nil
	}
	if refused.Invalid {
		return status.Error(codes.InvalidArgument, "etcdserver: "+refused.Text)
	}
	return status.Error(codes.FailedPrecondition, "etcdserver: "+refused.Text)
}

// mayKnow reports whether the caller has the rights for a put or a transaction. A refusal tells about keys. Without the rights, the
// request is refused when it is carried out.
func (d *Database) mayKnow(r *pb.InternalRaftRequest) bool {
	t := r.Txn
	if t == nil {
		t = &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: r.Put}}}}
	}
	who := &auth.AuthInfo{Username: r.GetHeader().GetUsername(), Revision: r.GetHeader().GetAuthRevision()}
	return apply.CheckTxnAuth(d.auth, who, d.lessor, t) == nil
}

func appendPut(writes []share.Write, r *pb.PutRequest) []share.Write {
	return append(writes, share.Write{Key: string(r.Key), Value: string(r.Value)})
}

// appendTxn adds what a transaction will do. All comparisons, also those of transactions in it, are made before anything is written.
func appendTxn(writes []share.Write, read mvcc.ReadView, t *pb.TxnRequest) []share.Write {
	operations := t.Failure
	if holds(read, t.Compare) {
		operations = t.Success
	}
	for _, op := range operations {
		switch {
		case op.GetRequestPut() != nil:
			writes = appendPut(writes, op.GetRequestPut())
		case op.GetRequestDeleteRange() != nil:
			r := op.GetRequestDeleteRange()
			writes = append(writes, share.Write{Key: string(r.Key), End: string(r.RangeEnd), Delete: true})
		case op.GetRequestTxn() != nil:
			writes = appendTxn(writes, read, op.GetRequestTxn())
		}
	}
	return writes
}

// holds reports whether all comparisons are true of what is there.
func holds(read mvcc.ReadView, all []*pb.Compare) bool {
	for _, c := range all {
		end := c.RangeEnd
		if len(end) == 1 && end[0] == 0 {
			end = []byte{} // all keys from there on
		}
		found, err := read.Range(context.Background(), c.Key, end, mvcc.RangeOptions{})
		if err != nil {
			return false
		}
		kvs := found.KVs
		if len(kvs) == 0 {
			if c.Target == pb.Compare_VALUE {
				return false // a key that is not there has no value, not even an empty one
			}
			kvs = []*mvccpb.KeyValue{{}}
		}
		for _, kv := range kvs {
			if !compares(c, kv) {
				return false
			}
		}
	}
	return true
}
