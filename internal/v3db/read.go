package v3db

import (
	"context"
	"errors"
	"iter"
	"runtime"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	// KeyOverhead is what a key takes beside its name and value.
	KeyOverhead = 96
	// UnpaidBytes is how much of an answer is read without asking the budget.
	UnpaidBytes = 4 << 10

	// A range is read in pages, each of which is charged before the next is read. A page has up to
	// pageKeys keys, and fewer if the last page suggests that they would exceed pageBytes.
	firstPageKeys = 8
	pageKeys      = 64
	pageBytes     = 2 << 20
)

// KeyBytes is about how much memory a key takes, which may be nil.
func KeyBytes(kv *mvccpb.KeyValue) int64 {
	return int64(len(kv.GetKey()) + len(kv.GetValue()) + KeyOverhead)
}

// Call is the call of a client, which pays for the memory of what it reads.
type Call interface {
	Reserve(bytes int64) error
	TryReserve(bytes int64) bool
	// Append adds encoded fields to the answer, and DropAppended takes them all back.
	Append(fields ...[]byte) error
	DropAppended()
	// Pace may wait, between two pages.
	Pace()
}

// Reader reads a database for clients, in bounded memory. Any goroutine may use it.
type Reader struct {
	db *Database
	// Each holds a token for each read under way whose memory is not charged.
	pages, comparisons chan struct{}
}

// NewReader returns one. A database that is not open reads as an empty one.
func NewReader(d *Database) *Reader {
	return &Reader{d, make(chan struct{}, runtime.GOMAXPROCS(0)), make(chan struct{}, 2)}
}

// Range answers a range. call may be nil. The keys may have been appended to it instead.
func (rd *Reader) Range(ctx context.Context, call Call, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	open := rd.db.IsOpen()
	kv := rd.charged(call)
	if call != nil && open && isListing(r) {
		began, l := time.Now(), listing{kv: kv, request: r, end: RangeEnd(r.RangeEnd)}
		if err := l.run(ctx); !errors.Is(err, mvcc.ErrCompacted) || r.Revision > 0 {
			txn.RangeSecObserve(err == nil, time.Since(began))
			return &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: l.latest}}, err
		}
		call.DropAppended() // a compaction cannot overtake the one transaction below
	}
	found, _, err := txn.Range(ctx, rd.db.options.Logger, kv, r, true)
	return found, err
}

// Txn answers a transaction that only reads. call may be nil.
func (rd *Reader) Txn(ctx context.Context, call Call, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	kv := boundedKV{comparing(rd.charged(call), r), rd.db.newAnswerBudget()}
	answer, _, err := txn.Txn(ctx, rd.db.options.Logger, r, false, kv, nil, false) // it needs no leases
	if kv.budget.exceeded {
		return nil, status.Error(codes.ResourceExhausted, answerTooLarge)
	}
	return answer, err
}

// chargedKV is the keys for one call, to which it charges what is read.
type chargedKV struct {
	mvcc.KV
	reader *Reader
	call   Call
}

func (rd *Reader) charged(call Call) chargedKV { return chargedKV{rd.db.KV(), rd, call} }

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
		return t.inTurn(ctx, t.kv.reader.comparisons, key, end, o)
	}
	for page, err := range t.pages(ctx, key, end, o) {
		if err == nil {
			err = t.charge(page)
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
			page, err := t.inTurn(ctx, t.kv.reader.pages, key, end, o)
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
		bytes += KeyBytes(kv)
	}
	return bytes
}

func (t *chargedRead) charge(page []*mvccpb.KeyValue) (err error) {
	if t.unpaid += pageSize(page); t.unpaid <= UnpaidBytes {
		return nil
	}
	if t.kv.call != nil {
		err = t.kv.call.Reserve(t.unpaid)
	}
	t.unpaid = 0
	return err
}

// Blocked reports whether reads would wait until the disk has room for a commit.
func (rd *Reader) Blocked() bool { return rd.db.retrying.Load() > 0 && rd.db.Paused() != nil }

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
