package keyspace

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/client"
	"pando/internal/cli/v3conn"
	"pando/store"
)

// Delete implements Space.
func (v *V3) Delete(ctx context.Context, key string, o client.DeleteOptions) (*client.Response, error) {
	c := condition{key: key, value: o.PrevValue, index: o.PrevIndex}
	if o.Recursive {
		if event, err := v.deleteBelow(ctx, key); event != nil || err != nil {
			return event, err
		}
	}
	event, err := v.change(ctx, c, deleteOp(span{from: key}))
	if client.IsCode(err, client.CodeKeyNotFound) && !o.Recursive {
		if found, err := v.Get(ctx, key, client.GetOptions{Quorum: true}); err == nil && found.Node.Dir {
			return nil, keyError(client.CodeNotFile, key, int64(found.Index))
		}
	}
	if err != nil {
		return nil, err
	}
	event.Action = "delete"
	if c.swaps() {
		event.Action = "compareAndDelete"
	}
	return event, nil
}

// maxDeleted is how many keys one transaction removes. All other writes wait for it, and a million
// would take longer than the server lets a request last.
const maxDeleted = 10_000

// deleteMost removes a range in steps of so many keys, and returns where the rest begins.
func (r *reader) deleteMost(ctx context.Context, s span, stepKeys int) (rest string, err error) {
	rest, passed := s.from, 0
	err = r.scan(ctx, s, func(n *client.Node) (string, error) {
		passed++
		if passed%stepKeys != 0 {
			return "", nil
		}
		step := &pb.DeleteRangeRequest{Key: []byte(rest), RangeEnd: []byte(n.Key)}
		if _, err := r.v.kv.DeleteRange(ctx, step, v3conn.Slow{}); err != nil {
			return "", err
		}
		rest = n.Key
		return "", nil
	})
	return rest, err
}

// deleteBelow removes a directory with the key of its name. It returns nil if no key is below it.
// The steps get smaller until the server has the memory for them.
func (v *V3) deleteBelow(ctx context.Context, dir string) (*client.Response, error) {
	if dir == Root {
		return nil, keyError(store.CodeRootReadOnly, Root, 0)
	}
	below := prefixSpan(Prefix(dir))
	r := reader{v: v, o: ReadOptions{GetOptions: client.GetOptions{Quorum: true}, NoValues: true, Live: true}}
	count, err := r.probe(ctx, below)
	if err != nil && !denied(err) || err == nil && count == 0 {
		return nil, err
	}
	for stepKeys := maxDeleted; ; stepKeys /= 2 {
		var event *client.Response
		var err error
		if count > stepKeys {
			below.from, err = r.deleteMost(ctx, below, stepKeys)
		}
		if err == nil {
			event, err = r.deleteRest(ctx, dir, below)
		}
		if !v3conn.TooLarge(err) || stepKeys == 1 {
			return event, err
		}
	}
}

// deleteRest removes a range and the key of its directory in one transaction.
func (r *reader) deleteRest(ctx context.Context, dir string, below span) (*client.Response, error) {
	txn := &pb.TxnRequest{Success: []*pb.RequestOp{deleteOp(below), deleteOp(span{from: dir})}}
	done, err := r.v.transact(asProbe(ctx), txn, v3conn.Slow{})
	if denied(err) { // the rights may cover only the prefix
		if self, _ := r.optionalKey(ctx, dir); self == nil {
			txn.Success = txn.Success[:1]
		}
		done, err = r.v.transact(ctx, txn, v3conn.Slow{}) // the server warns if it refuses this one
	}
	if err != nil {
		return nil, err
	}
	index := uint64(done.Header.GetRevision())
	n := &client.Node{Key: dir, Dir: true, ModifiedIndex: index}
	return &client.Response{Action: "delete", Node: n, Index: index}, nil
}
