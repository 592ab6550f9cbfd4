package replica

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
)

// v2BatchBytes keeps a batch so short that TTLs can be renewed in time between two batches.
const v2BatchBytes = 512 << 10

const v2BatchWrites = 128 // the default of --max-txn-ops

// nextBatch returns the first events, as many as one transaction can repeat, and at least one.
func (r *v2Replica) nextBatch(writes []keyspace.Write) []keyspace.Write {
	if r.inDoubt > 0 {
		writes = writes[:min(r.inDoubt, len(writes))]
	}
	size := 0
	for i, w := range writes {
		size += keyspace.SizeOf(w)
		full := i == v2BatchWrites || size > v2BatchBytes
		if full || r.concernsDirectory(w) {
			return writes[:max(i, 1)]
		}
	}
	return writes
}

// concernsDirectory reports whether an event needs the further steps of repeat.
func (r *v2Replica) concernsDirectory(w keyspace.Write) bool {
	if w.Dir || len(r.leftoversAbove(w.Key)) > 0 {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ttls[w.Key].dir
}

// repeatBatch reads the keys of some events in one transaction, and writes the events in another.
func (r *v2Replica) repeatBatch(ctx context.Context, batch []keyspace.Write) (written int, err error) {
	if len(batch) == 1 || r.noTxn {
		r.inDoubt = 0
		return r.repeatSingly(ctx, batch)
	}
	if err := r.refreshBetweenWrites(ctx); err != nil {
		return 0, err
	}
	began := time.Now()
	there, err := r.readKeys(ctx, batch)
	switch {
	case err != nil && r.inDoubt > 0:
		return 0, err
	case keyspace.IsTooLarge(err):
		return r.repeatHalves(ctx, batch)
	case err != nil: // etcd has no transactions, and a gateway may respond with anything
		r.noTxn = errors.Is(err, client.ErrNoTxn)
		return r.repeatSingly(ctx, batch)
	}
	events := batch
	if r.inDoubt > 0 {
		last := lastOfEachKey(batch)
		if !slices.ContainsFunc(last, func(w keyspace.Write) bool { return changes(w, there[w.Key]) }) {
			events = last // the batch has arrived, and its earlier values must not return
		}
	}
	r.inDoubt = 0
	if ops := opsFor(events, there); len(ops) > 0 {
		_, err = r.Txn(ctx, ops...)
	}
	switch {
	case errors.Is(err, client.ErrNoTxn): // a member runs etcd
		r.noTxn = true
		return r.repeatSingly(ctx, batch)
	case client.IsRefusal(err): // one expired key fails the whole transaction
		return r.repeatHalves(ctx, batch)
	case err != nil:
		r.inDoubt = len(batch)
		return 0, err
	}
	r.trackBatch(batch, began)
	return len(batch), nil
}

func (r *v2Replica) repeatHalves(ctx context.Context, batch []keyspace.Write) (written int, err error) {
	written, err = r.repeatBatch(ctx, batch[:len(batch)/2])
	if err != nil {
		return written, err
	}
	more, err := r.repeatBatch(ctx, batch[written:])
	return written + more, err
}

// readKeys returns the destination's nodes for the keys of a batch. A missing key has nil.
func (r *v2Replica) readKeys(ctx context.Context, batch []keyspace.Write) (map[string]*client.Node, error) {
	there := map[string]*client.Node{}
	var ops []client.Op
	for _, w := range batch {
		if _, listed := there[w.Key]; !listed {
			there[w.Key] = nil
			ops = append(ops, client.Op{Method: http.MethodGet, Key: w.Key})
		}
	}
	results, err := r.Txn(ctx, ops...)
	for i, found := range results {
		there[ops[i].Key] = found.Node
	}
	return there, err
}

// opsFor leaves out the events that would change nothing. It updates there, so that each event is
// judged against the earlier events too.
func opsFor(batch []keyspace.Write, there map[string]*client.Node) (ops []client.Op) {
	for _, w := range batch {
		op := client.Op{Method: http.MethodPut, Key: w.Key, TTL: time.Duration(w.TTL) * time.Second}
		switch {
		case w.Remove && changes(w, there[w.Key]):
			op, there[w.Key] = client.Op{Method: http.MethodDelete, Key: w.Key}, nil
		case changes(w, there[w.Key]):
			op.Value, there[w.Key] = w.Value, w.Node
		case !w.Remove && w.TTL > 0:
			op.Refresh, op.Exist = true, client.Present
		default:
			continue
		}
		ops = append(ops, op)
	}
	return ops
}

// lastOfEachKey returns the events that no later event of the batch overwrites.
func lastOfEachKey(batch []keyspace.Write) (last []keyspace.Write) {
	for i, w := range batch {
		if !slices.ContainsFunc(batch[i+1:], func(later keyspace.Write) bool { return later.Key == w.Key }) {
			last = append(last, w)
		}
	}
	return last
}

// changes reports whether an event would do more to a node, which may be nil, than renew its TTL.
func changes(w keyspace.Write, n *client.Node) bool {
	if w.Remove {
		return n != nil
	}
	return !isCopyOf(n, w.Node)
}

// trackBatch notes the TTLs of a written batch. The destination has started them after began.
func (r *v2Replica) trackBatch(batch []keyspace.Write, began time.Time) {
	for _, w := range batch {
		r.untrack(w.Key)
		if !w.Remove && w.TTL > 0 {
			e := expiryOf(w.Node)
			e.end = e.end.Add(-time.Since(began))
			r.track(e)
		}
	}
}
