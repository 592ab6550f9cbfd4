package keyspace

import (
	"context"
	"errors"
	"iter"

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
	return v.withWriter(o, func(w *writer) error { return w.write(ctx, writes) })
}

func (v *V3) withWriter(o WriteOptions, use func(*writer) error) error {
	if !o.Foreign {
		return use(v.newWriter(sameLeases{}, o))
	}
	leases := &newLeases{v: v, granted: map[origin]int64{}}
	defer leases.warnOfUnknown()
	return use(v.newWriter(leases, o))
}

// writer gathers writes into transactions.
type writer struct {
	v        *V3
	leases   leaser
	o        WriteOptions
	skipSame bool // read first, and leave out what would change nothing

	maxWrites, maxBytes int
}

func (v *V3) newWriter(leases leaser, o WriteOptions) *writer {
	return &writer{v: v, leases: leases, o: o, maxWrites: batchWrites, maxBytes: batchBytes}
}

// sizeOf counts the key twice, for a comparison, and some bytes for the encoding.
func sizeOf(batch ...Write) (size int) {
	for _, w := range batch {
		if size += 2*len(w.Key) + 64; !w.Remove {
			size += len(w.Value)
		}
	}
	return size
}

func (w *writer) write(ctx context.Context, writes iter.Seq2[Write, error]) error {
	var batch []Write
	size, keys := 0, map[string]bool{} // a transaction may have a key only once
	for one, err := range writes {
		if err != nil {
			return err
		}
		if len(batch) >= w.maxWrites || size+sizeOf(one) > w.maxBytes || keys[one.Key] {
			if err := w.send(ctx, batch); err != nil {
				return err
			}
			batch, size = nil, 0
			clear(keys)
		}
		batch, size, keys[one.Key] = append(batch, one), size+sizeOf(one), true
	}
	return w.send(ctx, batch)
}

// send writes a batch. It halves one that is refused, until it has the write that is to blame.
func (w *writer) send(ctx context.Context, batch []Write) error {
	if len(batch) == 0 {
		return nil
	}
	err := w.transact(ctx, batch)
	if len(batch) == 1 && errors.Is(err, rpctypes.ErrLeaseNotFound) && w.leases.forget(batch[0].Node) {
		err = w.transact(ctx, batch)
	}
	switch {
	case err == nil:
		for _, one := range batch {
			_ = w.o.finish(one, nil) // only counts
		}
		return nil
	case !client.IsRefusal(err):
		return err
	case len(batch) == 1:
		return w.o.finish(batch[0], err)
	case errors.Is(err, rpctypes.ErrTooManyOps):
		w.maxWrites = min(w.maxWrites, len(batch)/2)
	case v3conn.TooLarge(err):
		w.maxBytes = min(w.maxBytes, sizeOf(batch...)/2)
	}
	if err := w.send(ctx, batch[:len(batch)/2]); err != nil {
		return err
	}
	return w.send(ctx, batch[len(batch)/2:])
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
		if errors.Is(err, errExpired) {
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
	oversized := len(batch) == 1 && sizeOf(batch...) > w.maxBytes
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
	put.Lease, err = w.leases.leaseFor(ctx, one.Node)
	return putOp(put), err
}

// current returns the keys of a batch as they are, if skipSame asks for that and they may be read.
func (w *writer) current(ctx context.Context, batch []Write) ([]*client.Node, error) {
	there := make([]*client.Node, len(batch))
	if !w.skipSame {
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
