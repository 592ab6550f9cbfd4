package v3

import (
	"context"
	"runtime"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/protobuf/encoding/protowire"

	"pando/internal/budget"
	"pando/internal/rpcmeter"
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
}

// readers bounds the memory that is not charged: each channel holds a token for each read under way.
type readers struct{ pages, comparisons chan struct{} }

func newReaders() *readers {
	return &readers{make(chan struct{}, runtime.GOMAXPROCS(0)), make(chan struct{}, 2)}
}

func (s *Server) chargedKV() mvcc.KV { return chargedKV{s.kv(), s.readers} }

// Read implements mvcc.KV.
func (k chargedKV) Read(mode mvcc.ReadTxMode, trace *traceutil.Trace) mvcc.TxnRead {
	return &chargedRead{TxnRead: k.KV.Read(mode, trace), readers: k.readers}
}

type chargedRead struct {
	mvcc.TxnRead
	readers *readers
	unpaid  int64 // bytes
}

// Range implements mvcc.ReadView. The transaction keeps all pages at one revision.
func (t *chargedRead) Range(ctx context.Context, key, end []byte, o mvcc.RangeOptions) (*mvcc.RangeResult, error) {
	// A comparison does not ask for the count. It keeps nothing, and would take an error for false.
	if o.CountOnly || !o.WithTotalCount {
		return t.inTurn(ctx, t.readers.comparisons, key, end, o)
	}
	var all *mvcc.RangeResult
	limit, keys := o.Limit, int64(firstPageKeys)
	for {
		if o.Limit = keys; limit > 0 {
			o.Limit = min(keys, limit)
		}
		page, err := t.inTurn(ctx, t.readers.pages, key, end, o)
		if err != nil {
			return page, err
		}
		size, err := t.charge(ctx, page.KVs)
		if err != nil {
			return nil, err
		}
		n := int64(len(page.KVs))
		if all == nil {
			all = page
		} else {
			all.KVs = append(all.KVs, page.KVs...)
		}
		if limit -= n; n < o.Limit || limit == 0 || len(all.KVs) == all.Count {
			return all, nil
		}
		key, o.WithTotalCount = append(slices.Clip(page.KVs[n-1].Key), 0), false
		keys = min(1+n*pageBytes/size, pageKeys)
	}
}

// inTurn reads keys, with a token unless they are one or none.
func (t *chargedRead) inTurn(ctx context.Context, tokens chan struct{}, key, end []byte,
	o mvcc.RangeOptions,
) (*mvcc.RangeResult, error) {
	if end != nil && !o.CountOnly {
		tokens <- struct{}{} // no holder waits for a client
		defer func() { <-tokens }()
	}
	return t.TxnRead.Range(ctx, key, end, o)
}

func (t *chargedRead) charge(ctx context.Context, page []*mvccpb.KeyValue) (size int64, err error) {
	for _, kv := range page {
		size += keyBytes(kv)
	}
	if t.unpaid += size; t.unpaid <= unpaidBytes {
		return size, nil
	}
	if call := rpcmeter.CallOf(ctx); call != nil {
		err = call.Reserve(t.unpaid)
	}
	t.unpaid = 0
	return size, err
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
