package v3db

import (
	"context"

	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

// count returns how many keys a range has at a revision; 0 is the latest. mvcc by itself would
// visit every key, under a lock that writers need.
func (t *chargedRead) count(ctx context.Context, key, end []byte, revision int64) (int, error) {
	switch {
	case revision <= 0:
		revision = t.Rev()
	case revision > t.Rev():
		return 0, mvcc.ErrFutureRev
	case revision < t.FirstRev():
		return 0, mvcc.ErrCompacted
	}
	if end == nil {
		end = keyAfter(key)
	}
	return t.kv.reader.db.counts.Count(key, end, revision, keysAt{ctx, t.TxnRead, revision})
}

// keysAt is mvcc's index at one revision.
type keysAt struct {
	ctx      context.Context
	tx       mvcc.ReadView
	revision int64
}

// Count implements keycount.Store.
func (k keysAt) Count(from, end []byte) (int, error) {
	found, err := k.read(from, end, mvcc.RangeOptions{CountOnly: true})
	if err != nil {
		return 0, err
	}
	return found.Count, nil
}

// First implements keycount.Store.
func (k keysAt) First(from, end []byte, limit int) (n int, last []byte, err error) {
	found, err := k.read(from, end, mvcc.RangeOptions{FastKeysOnly: true, Limit: int64(limit)})
	if err != nil || len(found.KVs) == 0 {
		return 0, nil, err
	}
	return len(found.KVs), found.KVs[len(found.KVs)-1].Key, nil
}

func (k keysAt) read(from, end []byte, o mvcc.RangeOptions) (*mvcc.RangeResult, error) {
	if err := k.ctx.Err(); err != nil {
		return nil, err
	}
	if o.Rev = k.revision; end == nil {
		end = []byte{} // nil would be one key
	}
	return k.tx.Range(k.ctx, from, end, o)
}
