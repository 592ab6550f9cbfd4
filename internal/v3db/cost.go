package v3db

import (
	"cmp"
	"context"
	"iter"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"pando/store"
	"pando/store/share"
)

// itemOverhead is about what the file needs for a revision or a lease, besides key and value.
const itemOverhead = 64

// cost is about how many bytes an entry adds to the file, and takes of the memory.
type cost struct {
	values  int64 // keys with values, and leases: the quota counts only these
	records int64 // see records.go
	other   int64 // such as the tombstone that a deletion writes for each key

	index int64 // memory that stays, if all keys are new
	work  int64 // memory while the entry is carried out, beside the request itself
}

// total is the bytes in the file.
func (c cost) total() int64 { return c.values + c.records + c.other }

func (c cost) plus(o cost) cost {
	return cost{c.values + o.values, c.records + o.records, c.other + o.other, c.index + o.index, c.work + o.work}
}

func (c cost) negated() cost { return cost{-c.values, -c.records, -c.other, -c.index, -c.work} }

// meter works out the cost of one entry. The proposer and the apply goroutine both use it, so that
// the first refuses what the second would have to wait with.
type meter struct {
	kv     mvcc.ReadView // nil: only the request itself counts
	shares share.State   // what is written there needs a record
	// proposing is set by the proposer. Only then do previous values count.
	proposing bool

	stored  map[string]int // the sizes of the values that were looked up
	ranges  []keyRange     // that are deleted
	dearest int64          // the most work for one key
}

// keyRange is the keys from key up to end, which may be share.NoEnd.
type keyRange struct{ key, end string }

// costOf is the cost of a request with its header. Keys are read only for a caller with the rights.
func (d *Database) costOf(r *pb.InternalRaftRequest, m meter) (c cost) {
	if r.Put != nil && !r.Put.IgnoreValue { // the most frequent request needs no allocation
		return m.put(string(r.Put.Key), len(r.Put.Value))
	}
	switch t := asTxn(r); {
	case t != nil:
		if d.IsOpen() && anyOp(t, dependsOnKeys) && d.permits(r) {
			m.kv = d.kv
		}
		c = m.txn(t)
	case r.LeaseGrant != nil:
		c = cost{values: itemOverhead, index: leaseMemory}
	case r.LeaseRevoke != nil:
		for _, key := range d.lessor.Keys(r.LeaseRevoke.ID) {
			c = c.plus(m.delete(key, ""))
		}
	}
	return m.finish(c)
}

// finish adds the deleted ranges to a cost. It leaves out the work for the dearest key, so that no
// request is refused that cannot be made smaller.
func (m *meter) finish(c cost) cost {
	c = c.plus(m.deletedRanges())
	c.work = max(0, c.work-m.dearest)
	return c
}

// workForKey is the cost of work for one key.
func (m *meter) workForKey(bytes int64) cost {
	m.dearest = max(m.dearest, bytes)
	return cost{work: bytes}
}

// dependsOnKeys reports whether an operation may take much more than its own size.
func dependsOnKeys(op *pb.RequestOp) bool {
	put := op.GetRequestPut()
	return put.GetIgnoreValue() || put.GetPrevKv() || op.GetRequestDeleteRange().GetPrevKv() || deletesRange(op)
}

func deletesRange(op *pb.RequestOp) bool { return len(op.GetRequestDeleteRange().GetRangeEnd()) > 0 }

// costOfWrites is the cost of writes that come from the v2 side.
func (d *Database) costOfWrites(writes ...share.Write) (c cost) {
	m := meter{kv: d.kv}
	for _, w := range writes {
		if w.Delete {
			c = c.plus(m.delete(w.Key, w.End))
		} else {
			c = c.plus(m.put(w.Key, len(w.Value)))
		}
	}
	return m.finish(c)
}

// costOfShare is the cost of a command that begins a share, as of the published state.
func (d *Database) costOfShare(begin *store.Command) (c cost) {
	shares := d.sharing.Published()
	shares.Survey(begin, d.keys, func(from string, w share.Write) {
		one := d.costOfWrites(w)
		if from == share.KeepV3 {
			one = cost{records: one.total()}
			if !w.Delete && shares.Expires(w.Key) {
				one.index = deletionWork(1, int64(len(w.Key)))
			}
		}
		c = c.plus(one)
	})
	if !d.sharing.Any() { // see Space.Memory
		c.index += d.lessor.endWork.Load()
	}
	return c.plus(d.costOfExpiry(begin))
}

// costOfExpiry is the memory that is counted in advance once a v2 command has put shared keys below
// a TTL. A few keys cost nothing, so that a small directory can always get its TTL.
func (d *Database) costOfExpiry(c *store.Command) cost {
	keys := d.sharing.Published().WouldExpire(c)
	return cost{index: max(0, deletionWork(keys.Keys, keys.NameBytes)-usualEnd)}
}

// txn is the cost of the dearer branch.
func (m *meter) txn(t *pb.TxnRequest) cost {
	a, b := m.branch(t.Success), m.branch(t.Failure)
	return cost{max(a.values, b.values), max(a.records, b.records), max(a.other, b.other), max(a.index, b.index), max(a.work, b.work)}
}

func (m *meter) branch(ops []*pb.RequestOp) (c cost) {
	for _, op := range ops {
		if r := op.GetRequestPut(); r != nil {
			c = c.plus(m.put(string(r.Key), m.valueSize(r))).plus(m.oldValue(r))
		} else if r := op.GetRequestDeleteRange(); r != nil {
			c = c.plus(m.delete(string(r.Key), string(r.RangeEnd))).plus(m.previousValues(r))
		} else if r := op.GetRequestTxn(); r != nil {
			c = c.plus(m.txn(r))
		}
	}
	return c
}

// valueCopies is how often a stored value is in memory on its way to a response or a new record.
const valueCopies = 3

// oldValue is the work of a put that returns or keeps the key's value.
func (m *meter) oldValue(r *pb.PutRequest) cost {
	if m.kv == nil || !m.proposing || (!r.PrevKv && !r.IgnoreValue) {
		return cost{}
	}
	return m.workForKey(valueCopies * int64(m.storedSize(r.Key)))
}

// previousValues is the work of a deletion that returns the keys.
func (m *meter) previousValues(r *pb.DeleteRangeRequest) (c cost) {
	if m.kv == nil || !m.proposing || !r.PrevKv {
		return c
	}
	for kv := range eachKey(m.kv, string(r.Key), string(r.RangeEnd), true) {
		c = c.plus(m.workForKey(valueCopies * KeyBytes(kv)))
	}
	return c
}

// valueSize is the size of the value that a put writes.
func (m *meter) valueSize(r *pb.PutRequest) int {
	if !r.IgnoreValue || m.kv == nil {
		return len(r.Value)
	}
	return m.storedSize(r.Key)
}

func (m *meter) storedSize(key []byte) int {
	size, known := m.stored[string(key)]
	if !known {
		for _, kv := range latest(m.kv, key, nil, mvcc.RangeOptions{}) {
			size = len(kv.Value)
		}
		if m.stored == nil {
			m.stored = map[string]int{}
		}
		m.stored[string(key)] = size
	}
	return size
}

func (m *meter) put(key string, valueSize int) cost {
	c := cost{values: int64(len(key) + valueSize + itemOverhead), index: nameMemory(len(key)) + revisionMemory}
	if m.shares.Has(key) {
		c.records = c.values
	}
	return c
}

// delete is the cost of deleting one key. A range is left to deletedRanges.
func (m *meter) delete(key, end string) cost {
	if end != "" {
		m.ranges = append(m.ranges, keyRange{key, end})
		return cost{}
	}
	c := m.put(key, 0)
	work := deletionWork(1, int64(len(key)))
	if m.shares.Has(key) {
		work *= 2
	}
	return cost{other: c.values, records: c.records}.plus(m.workForKey(work))
}

// deletedRanges is the cost of all ranges that were noted. It visits each key once, in the index.
func (m *meter) deletedRanges() (c cost) {
	if m.kv == nil {
		return c
	}
	slices.SortFunc(m.ranges, func(a, b keyRange) int { return cmp.Compare(a.key, b.key) })
	seen := "" // up to here
	for _, r := range m.ranges {
		r.key = max(r.key, seen)
		for kv := range eachKey(m.kv, r.key, r.end, false) {
			c = c.plus(m.delete(string(kv.Key), ""))
		}
		if r.end == share.NoEnd {
			break
		}
		seen = max(seen, r.end)
	}
	return c
}

// eachKey lists the keys of a client's range, and holds only a page of them at a time. The pages
// may be of different revisions.
func eachKey(from mvcc.ReadView, key, end string, withValues bool) iter.Seq[*mvccpb.KeyValue] {
	const pageNames = 1000
	o := mvcc.RangeOptions{FastKeysOnly: true, Limit: pageNames}
	if withValues {
		o = mvcc.RangeOptions{Limit: firstPageKeys}
	}
	return func(yield func(*mvccpb.KeyValue) bool) {
		for next := []byte(key); ; {
			page := latest(from, next, RangeEnd([]byte(end)), o)
			for _, kv := range page {
				if !yield(kv) {
					return
				}
			}
			if int64(len(page)) < o.Limit {
				return
			}
			next = keyAfter(page[len(page)-1].Key)
		}
	}
}

// latest reads a range at the current revision. That fails only for a context that has ended.
func latest(kv mvcc.ReadView, key, end []byte, o mvcc.RangeOptions) []*mvccpb.KeyValue {
	found, _ := kv.Range(context.Background(), key, end, o)
	return found.KVs
}
