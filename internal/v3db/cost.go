package v3db

import (
	"cmp"
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"pando/share"
	"pando/store"
)

// itemOverhead is about what the file needs for a revision or a lease, besides key and value.
const itemOverhead = 64

// cost is about how many bytes an entry adds to the file.
type cost struct {
	values  int64 // keys with values, and leases: the quota counts only these
	records int64 // see records.go
	other   int64 // such as the tombstone that a deletion writes for each key
}

func (c cost) total() int64 { return c.values + c.records + c.other }

func (c cost) plus(o cost) cost {
	return cost{c.values + o.values, c.records + o.records, c.other + o.other}
}

// meter works out the cost of one entry. The proposer and the apply goroutine both use it, so that
// the first refuses what the second would have to wait with.
type meter struct {
	kv     mvcc.ReadView  // nil: only the request itself counts
	shares share.State    // what is written there needs a record
	stored map[string]int // the sizes of the values that were looked up
	ranges []share.Write  // that are deleted
}

// costOf is the cost of a request with its header. Keys are read only for a caller with the rights.
func (d *Database) costOf(r *pb.InternalRaftRequest, shares share.State) (c cost) {
	m := meter{shares: shares}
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
		c.values = itemOverhead
	case r.LeaseRevoke != nil:
		for _, key := range d.lessor.Keys(r.LeaseRevoke.ID) {
			c = c.plus(m.delete(key, ""))
		}
	}
	return c.plus(m.deletedRanges())
}

// dependsOnKeys reports whether an operation may write much more than its own size.
func dependsOnKeys(op *pb.RequestOp) bool {
	return op.GetRequestPut().GetIgnoreValue() || len(op.GetRequestDeleteRange().GetRangeEnd()) > 0
}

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
	return c.plus(m.deletedRanges())
}

// costOfShare is the cost of a command that begins a share, as of the published state.
func (d *Database) costOfShare(begin *store.Command) (c cost) {
	d.sharing.Published().Survey(begin, d.keys, func(from string, w share.Write) {
		one := d.costOfWrites(w)
		if from == share.KeepV3 {
			one = cost{records: one.total()}
		}
		c = c.plus(one)
	})
	return c
}

// txn is the cost of the dearer branch.
func (m *meter) txn(t *pb.TxnRequest) cost {
	a, b := m.branch(t.Success), m.branch(t.Failure)
	return cost{max(a.values, b.values), max(a.records, b.records), max(a.other, b.other)}
}

func (m *meter) branch(ops []*pb.RequestOp) (c cost) {
	for _, op := range ops {
		if r := op.GetRequestPut(); r != nil {
			c = c.plus(m.put(string(r.Key), m.valueSize(r)))
		} else if r := op.GetRequestDeleteRange(); r != nil {
			c = c.plus(m.delete(string(r.Key), string(r.RangeEnd)))
		} else if r := op.GetRequestTxn(); r != nil {
			c = c.plus(m.txn(r))
		}
	}
	return c
}

// valueSize is the size of the value that a put writes.
func (m *meter) valueSize(r *pb.PutRequest) int {
	if !r.IgnoreValue || m.kv == nil {
		return len(r.Value)
	}
	size, known := m.stored[string(r.Key)]
	if !known {
		for _, kv := range latest(m.kv, r.Key, nil, mvcc.RangeOptions{}) {
			size = len(kv.Value)
		}
		if m.stored == nil {
			m.stored = map[string]int{}
		}
		m.stored[string(r.Key)] = size
	}
	return size
}

func (m *meter) put(key string, valueSize int) cost {
	c := cost{values: int64(len(key) + valueSize + itemOverhead)}
	if m.shares.Has(key) {
		c.records = c.values
	}
	return c
}

// delete is the cost of deleting one key. A range is left to deletedRanges.
func (m *meter) delete(key, end string) cost {
	if end != "" {
		m.ranges = append(m.ranges, share.Write{Key: key, End: end})
		return cost{}
	}
	c := m.put(key, 0)
	return cost{other: c.values, records: c.records}
}

// deletedRanges is the cost of all ranges that were noted. It visits each key once, in the index.
func (m *meter) deletedRanges() (c cost) {
	if m.kv == nil {
		return c
	}
	slices.SortFunc(m.ranges, func(a, b share.Write) int { return cmp.Compare(a.Key, b.Key) })
	seen := "" // up to here
	for _, r := range m.ranges {
		end := []byte(r.End)
		if r.End == share.NoEnd {
			end = []byte{}
		}
		for _, kv := range latest(m.kv, []byte(max(r.Key, seen)), end, mvcc.RangeOptions{FastKeysOnly: true}) {
			c = c.plus(m.delete(string(kv.Key), ""))
		}
		if r.End == share.NoEnd {
			break
		}
		seen = max(seen, r.End)
	}
	return c
}

// latest reads a range at the current revision. That fails only for a context that has ended.
func latest(kv mvcc.ReadView, key, end []byte, o mvcc.RangeOptions) []*mvccpb.KeyValue {
	found, _ := kv.Range(context.Background(), key, end, o)
	return found.KVs
}
