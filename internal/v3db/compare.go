package v3db

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"
)

// comparedKeys is how many keys of a comparison are in memory at a time.
const comparedKeys = 8

// comparisons are those of a transaction that are about a range. etcd's code does not say for which
// one it reads, but it passes that one's own key, so they are filed under the address of the key.
type comparisons map[*byte]*pb.Compare

// with adds the comparisons of a transaction, at any depth. Both may be nil.
func (all comparisons) with(t *pb.TxnRequest) comparisons {
	for _, c := range t.GetCompare() {
		if len(c.GetKey()) == 0 || len(c.GetRangeEnd()) == 0 {
			continue
		}
		if all == nil {
			all = comparisons{}
		}
		all[&c.Key[0]] = c
	}
	for _, branch := range [...][]*pb.RequestOp{t.GetSuccess(), t.GetFailure()} {
		for _, op := range branch {
			all = all.with(op.GetRequestTxn())
		}
	}
	return all
}

// comparingKV is the keys for one decoded transaction. Its comparisons read a range page by page,
// where etcd's code would hold all of it.
type comparingKV struct {
	mvcc.KV
	comparisons comparisons
}

func comparing(kv mvcc.KV, t *pb.TxnRequest) comparingKV {
	return comparingKV{kv, comparisons(nil).with(t)}
}

// Read implements mvcc.KV.
func (k comparingKV) Read(mode mvcc.ReadTxMode, trace *traceutil.Trace) mvcc.TxnRead {
	if k.comparisons == nil {
		return k.KV.Read(mode, trace)
	}
	return comparingRead{k.KV.Read(mode, trace), k.comparisons}
}

type comparingRead struct {
	mvcc.TxnRead
	comparisons comparisons
}

// Range implements mvcc.ReadView. A comparison has to hold for every key, so one page decides it:
// the first for which it fails, or else the last.
func (t comparingRead) Range(ctx context.Context, key, end []byte, o mvcc.RangeOptions) (*mvcc.RangeResult, error) {
	if len(key) == 0 || t.comparisons[&key[0]] == nil {
		return t.TxnRead.Range(ctx, key, end, o)
	}
	alone := &pb.TxnRequest{Compare: []*pb.Compare{t.comparisons[&key[0]]}}
	o.Limit = comparedKeys
	page, err := t.TxnRead.Range(ctx, key, end, o)
	for err == nil && len(page.KVs) == comparedKeys {
		if verdict, _, _ := txn.Txn(ctx, silent, alone, false, onePage{page: page}, nil, false); !verdict.Succeeded {
			break
		}
		next, err := t.TxnRead.Range(ctx, keyAfter(page.KVs[comparedKeys-1].Key), end, o)
		if err != nil {
			return nil, err
		}
		if len(next.KVs) == 0 {
			break
		}
		page = next
	}
	return page, err
}

var silent = zap.NewNop()

// onePage is a store in which every range is the same page. It lets etcd's code judge that page.
type onePage struct {
	mvcc.KV
	page *mvcc.RangeResult
}

// Read implements mvcc.KV.
func (k onePage) Read(mvcc.ReadTxMode, *traceutil.Trace) mvcc.TxnRead { return pageRead{page: k.page} }

type pageRead struct {
	noKeysRead
	page *mvcc.RangeResult
}

// Range implements mvcc.ReadView.
func (t pageRead) Range(context.Context, []byte, []byte, mvcc.RangeOptions) (*mvcc.RangeResult, error) {
	return t.page, nil
}
