package keyspace

import (
	"context"
	"errors"
	"iter"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/client"
	"pando/internal/cli/v3conn"
)

// A batch stays within the default limits of a server, and shrinks if the server has lower ones.
const (
	batchWrites = 128
	batchBytes  = 1 << 20
)

// Write implements Space. Each batch is one transaction.
func (v *V3) Write(ctx context.Context, writes iter.Seq2[Write, error], o WriteOptions) error {
	groups := Map(writes, func(one Write) ([]Write, bool) { return []Write{one}, true })
	return v.withWriter(o, func(w *writer) error { return w.writeGroups(ctx, groups) })
}

// Repeat is Write for a mirror's events. It leaves out what would change nothing, and keeps the events
// of one revision in one transaction.
func (v *V3) Repeat(ctx context.Context, events []Write, o WriteOptions) error {
	return v.withWriter(o, func(w *writer) error {
		w.repeats = true
		return w.writeGroups(ctx, Each(byRevision(events)))
	})
}

func (v *V3) withWriter(o WriteOptions, use func(*writer) error) error {
	w := &writer{v: v, o: o, maxWrites: batchWrites, maxBytes: batchBytes}
	switch {
	case o.Leases != nil:
		w.leases = o.Leases
	case o.Foreign:
		leases := &newLeases{v: v, granted: map[origin]int64{}}
		defer leases.warnOfUnknown()
		w.leases = leases
	default:
		w.leases = sameLeases{}
	}
	return use(w)
}

// writer gathers writes into transactions.
type writer struct {
	v       *V3
	leases  Leaser
	o       WriteOptions
	repeats bool // see V3.Repeat

	maxWrites, maxBytes int
}

// SizeOf counts the key twice, for a comparison, and some bytes for the encoding.
func SizeOf(batch ...Write) (size int) {
	for _, w := range batch {
		if size += 2*len(w.Key) + 64; !w.Remove {
			size += len(w.Value)
		}
	}
	return size
}

// writeGroups ends a batch only between two groups. No group may have a key twice.
func (w *writer) writeGroups(ctx context.Context, groups iter.Seq2[[]Write, error]) error {
	var batch []Write
	size, keys := 0, map[string]bool{} // a transaction may have a key only once
	for group, err := range groups {
		if err != nil {
			return err
		}
		full := len(batch)+len(group) > w.maxWrites || size+SizeOf(group...) > w.maxBytes
		if full || slices.ContainsFunc(group, func(one Write) bool { return keys[one.Key] }) {
			if err := w.send(ctx, batch); err != nil {
				return err
			}
			batch, size = nil, 0
			clear(keys)
		}
		batch, size = append(batch, group...), size+SizeOf(group...)
		for _, one := range group {
			keys[one.Key] = true
		}
	}
	return w.send(ctx, batch)
}

// byRevision groups events for writeGroups.
func byRevision(events []Write) (groups [][]Write) {
	keys := map[string]bool{} // a v2 transaction in a share may write a key twice
	for i, one := range events {
		if i == 0 || one.ModifiedIndex != events[i-1].ModifiedIndex || keys[one.Key] {
			groups = append(groups, nil)
			clear(keys)
		}
		groups[len(groups)-1], keys[one.Key] = append(groups[len(groups)-1], one), true
	}
	return groups
}

// half returns the length of a refused batch's first part. It splits a revision only if the batch has
// no other.
func (w *writer) half(batch []Write) int {
	groups := byRevision(batch)
	if !w.repeats || len(groups) == 1 {
		return len(batch) / 2
	}
	return len(slices.Concat(groups[:len(groups)/2]...))
}

// send writes a batch. It halves one that is refused, until it has the write that is to blame.
func (w *writer) send(ctx context.Context, batch []Write) error {
	if len(batch) == 0 {
		return nil
	}
	err := w.transact(ctx, batch)
	if len(batch) == 1 && errors.Is(err, rpctypes.ErrLeaseNotFound) && w.leases.Forget(batch[0].Node) {
		err = w.transact(ctx, batch)
	}
	switch {
	case err == nil:
		for _, one := range batch {
			_ = w.o.Finish(one, nil) // only counts
		}
		return nil
	case !client.IsRefusal(err):
		return err
	case len(batch) == 1:
		return w.o.Finish(batch[0], err)
	case errors.Is(err, rpctypes.ErrTooManyOps):
		w.maxWrites = min(w.maxWrites, len(batch)/2)
	case v3conn.TooLarge(err):
		w.maxBytes = min(w.maxBytes, SizeOf(batch...)/2)
	}
	half := w.half(batch)
	if err := w.send(ctx, batch[:half]); err != nil {
		return err
	}
	return w.send(ctx, batch[half:])
}

func conditionOf(w Write) condition { return condition{key: w.Key, exist: w.Exist, index: w.PrevIndex} }

// transact carries out all writes of a batch, or none.
func (w *writer) transact(ctx context.Context, batch []Write) error {
	there, err := w.current(ctx, batch)
	if err != nil {
		return err
	}
	txn := &pb.TxnRequest{}
	for i, one := range batch {
		if n := there[i]; n != nil && !one.Remove && n.Value == one.Value && n.Lease == one.Lease {
			continue
		}
		if one.Check {
			txn.Compare = append(txn.Compare, conditionOf(one).compares()...)
			continue
		}
		op, err := w.operation(ctx, one)
		if errors.Is(err, ErrExpired) {
			continue
		}
		if err != nil {
			return err
		}
		txn.Compare = append(txn.Compare, conditionOf(one).compares()...)
		txn.Success = append(txn.Success, op)
	}
	if len(txn.Success) == 0 {
		return nil
	}
	oversized := len(batch) == 1 && SizeOf(batch...) > w.maxBytes
	if put := txn.Success[0].GetRequestPut(); oversized && put != nil && txn.Compare == nil {
		_, err := w.v.kv.Put(ctx, put, v3conn.Slow{}) // a value at the limit leaves no room for more
		return err
	}
	if txn.Compare != nil {
		txn.Failure = []*pb.RequestOp{rangeOp(batch[0].Key)}
	}
	r, err := w.v.kv.Txn(ctx, txn, v3conn.Slow{})
	if err != nil || txn.Compare == nil || r.Succeeded {
		return err
	}
	var found *pb.RangeResponse
	if len(r.Responses) > 0 {
		found = r.Responses[0].GetResponseRange()
	}
	return conditionOf(batch[0]).explain(found, r.Header.GetRevision()) // exact once the batch is one write
}

func (w *writer) operation(ctx context.Context, one Write) (*pb.RequestOp, error) {
	if one.Remove {
		return deleteOp(span{from: one.Key}), nil
	}
	put := &pb.PutRequest{Key: []byte(one.Key), Value: []byte(one.Value)}
	if one.PrevIndex != 0 && !w.o.Foreign {
		put.IgnoreLease = true // naming the lease would need the rights to all of its keys
		return putOp(put), nil
	}
	var err error
	put.Lease, err = w.leases.LeaseFor(ctx, one.Node)
	return putOp(put), err
}

// current returns the keys of a batch as they are, if the writer repeats events and they may be read.
func (w *writer) current(ctx context.Context, batch []Write) ([]*client.Node, error) {
	there := make([]*client.Node, len(batch))
	if !w.repeats {
		return there, nil
	}
	txn := &pb.TxnRequest{}
	for _, one := range batch {
		txn.Success = append(txn.Success, rangeOp(one.Key))
	}
	r, err := w.v.kv.Txn(ctx, txn, v3conn.Slow{})
	for i, found := range r.GetResponses() {
		if kvs := found.GetResponseRange().GetKvs(); len(kvs) > 0 && i < len(there) {
			there[i] = nodeOf(kvs[0])
		}
	}
	return there, err
}
