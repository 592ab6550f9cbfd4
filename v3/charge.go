package v3

import (
	"context"
	"iter"
	"runtime"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/protobuf/encoding/protowire"

	"pando/internal/guard/budget"
	"pando/internal/guard/rpcmeter"
	"pando/internal/v3db/keycount"
)

const (
	// keyOverhead is what a key takes beside its name and value, and partOverhead what a decoded
	// part of a transaction takes.
	keyOverhead  = 96
	partOverhead = 256
	// unpaidBytes is how much of an answer is read without asking the budget.
	unpaidBytes = 4 << 10

	// A range is read in pages, each of which is charged before the next is read. A page has up to
	// pageKeys keys, and fewer if the last page suggests that they would exceed pageBytes.
	firstPageKeys = 8
	pageKeys      = 64
	pageBytes     = 2 << 20
)

func keyBytes(kv *mvccpb.KeyValue) int64 {
	return int64(len(kv.GetKey()) + len(kv.GetValue()) + keyOverhead)
}

// chargedKV is the keys for clients: what is read is charged to the call of the context.
type chargedKV struct {
	mvcc.KV
	readers *readers
	counts  *keycount.Index
}

// readers bounds the memory that is not charged: each channel holds a token for each read under way.
type readers struct{ pages, comparisons chan struct{} }

func newReaders() *readers {
	return &readers{make(chan struct{}, runtime.GOMAXPROCS(0)), make(chan struct{}, 2)}
}

func (s *Server) chargedKV() chargedKV { return chargedKV{s.kv(), s.readers, s.db.counts} }

// Read implements mvcc.KV.
func (k chargedKV) Read(mode mvcc.ReadTxMode, trace *traceutil.Trace) mvcc.TxnRead {
	return &chargedRead{TxnRead: k.KV.Read(mode, trace), kv: k}
}

// begin is Read for this package.
func (k chargedKV) begin() *chargedRead {
	return &chargedRead{TxnRead: k.KV.Read(mvcc.ConcurrentReadTxMode, traceutil.TODO()), kv: k}
}

type chargedRead struct {
	mvcc.TxnRead
	kv     chargedKV
	unpaid int64 // bytes
}

// Range implements mvcc.ReadView.
func (t *chargedRead) Range(ctx context.Context, key, end []byte, o mvcc.RangeOptions) (*mvcc.RangeResult, error) {
	all := &mvcc.RangeResult{Rev: t.Rev()}
	var err error
	switch {
	case o.CountOnly:
		all.Count, err = t.count(ctx, key, end, o.Rev)
		return all, err
	case !o.WithTotalCount: // a comparison, which keeps nothing, and would take an error for false
		return t.inTurn(ctx, t.kv.readers.comparisons, key, end, o)
	}
	for page, err := range t.pages(ctx, key, end, o) {
		if err == nil {
			err = t.charge(ctx, page)
		}
		if err != nil {
			return nil, err
		}
		all.KVs = append(all.KVs, page...)
	}
	if all.Count = len(all.KVs); o.Limit > 0 && int64(all.Count) == o.Limit {
		all.Count, err = t.count(ctx, key, end, o.Rev)
	}
	return all, err
}

// pages reads a range in small parts, none of which is empty. The transaction keeps them at one
// revision. They are not charged.
func (t *chargedRead) pages(ctx context.Context, key, end []byte, o mvcc.RangeOptions,
) iter.Seq2[[]*mvccpb.KeyValue, error] {
	return func(yield func([]*mvccpb.KeyValue, error) bool) {
		left, keys := o.Limit, int64(firstPageKeys)
		for o.WithTotalCount = false; ; {
			if o.Limit = keys; left > 0 {
				o.Limit = min(keys, left)
			}
			page, err := t.inTurn(ctx, t.kv.readers.pages, key, end, o)
			if err != nil {
				yield(nil, err)
				return
			}
			n := int64(len(page.KVs))
			if left -= n; n == 0 || !yield(page.KVs, nil) || n < o.Limit || left == 0 || end == nil {
				return
			}
			key = keyAfter(page.KVs[n-1].Key)
			keys = min(1+n*pageBytes/pageSize(page.KVs), pageKeys)
			if o.FastKeysOnly { // the values have been read, and their size is unknown
				keys = firstPageKeys
			}
		}
	}
}

// keyAfter returns the first key that can follow key.
func keyAfter(key []byte) []byte { return append(slices.Clip(key), 0) }

// inTurn reads keys, with a token unless they are one or none.
func (t *chargedRead) inTurn(ctx context.Context, tokens chan struct{}, key, end []byte,
	o mvcc.RangeOptions,
) (*mvcc.RangeResult, error) {
	if end != nil {
		tokens <- struct{}{} // no holder waits for a client
		defer func() { <-tokens }()
	}
	return rangeWithLeases(ctx, t.TxnRead, key, end, o)
}

// rangeWithLeases is Range as in etcd 3.5, where keys without their values still name their leases.
// mvcc's index, from which 3.7 answers, does not know them.
func rangeWithLeases(ctx context.Context, from mvcc.ReadView, key, end []byte, o mvcc.RangeOptions,
) (*mvcc.RangeResult, error) {
	keysOnly := o.FastKeysOnly
	o.FastKeysOnly = false
	found, err := from.Range(ctx, key, end, o)
	if err == nil && keysOnly {
		for _, kv := range found.KVs {
			kv.Value = nil
		}
	}
	return found, err
}

func pageSize(page []*mvccpb.KeyValue) (bytes int64) {
	for _, kv := range page {
		bytes += keyBytes(kv)
	}
	return bytes
}

func (t *chargedRead) charge(ctx context.Context, page []*mvccpb.KeyValue) (err error) {
	if t.unpaid += pageSize(page); t.unpaid <= unpaidBytes {
		return nil
	}
	if call := rpcmeter.CallOf(ctx); call != nil {
		err = call.Reserve(t.unpaid)
	}
	t.unpaid = 0
	return err
}

// newHold returns a hold for what another goroutine reads for the call of ctx.
func (s *Server) newHold(ctx context.Context) *budget.Hold {
	if call := rpcmeter.CallOf(ctx); call != nil {
		return &budget.Hold{Account: call.Account()}
	}
	return &budget.Hold{Account: s.options.Budget.Account(ctx)}
}

// decodeOverhead is rpcmeter.Options.Overhead. Two bytes of a transaction can be an operation.
func decodeOverhead(request any, encoded []byte) int64 {
	if _, ok := request.(*pb.TxnRequest); ok {
		return partOverhead * countParts(encoded, 0)
	}
	return 0
}

// countParts counts the fields of an encoded transaction (at even depths) or operation (at odd
// ones), and of those within it.
func countParts(encoded []byte, depth int) (parts int64) {
	const compareField, nestedField = 1, 4 // of a transaction, and of an operation
	for len(encoded) > 0 && depth <= maxEntryDepth {
		number, kind, size := protowire.ConsumeField(encoded)
		if size < 0 {
			break // so does decoding
		}
		parts++
		inTxn := depth%2 == 0
		if kind == protowire.BytesType && (inTxn && number != compareField || number == nestedField) {
			_, _, tag := protowire.ConsumeTag(encoded)
			content, _ := protowire.ConsumeBytes(encoded[tag:size])
			parts += countParts(content, depth+1)
		}
		encoded = encoded[size:]
	}
	return parts
}
