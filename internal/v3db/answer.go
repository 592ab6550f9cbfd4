package v3db

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// The ranges of a transaction may read every key once and answerMargin more, but no more than
// maxAnswer. The range that crosses the limit is still answered, so one range may have any size.
const (
	answerMargin = 32 << 20
	maxAnswer    = 512 << 20
)

// answerBudget bounds what the ranges of one transaction read.
type answerBudget struct {
	left     int64 // bytes
	exceeded bool  // a range was left out, so the answer must not be sent

	// The answers of a batch of entries are all in memory before any call gets its own.
	hold    Memory // nil if the transaction only reads
	refusal error  // of hold

	comparisons comparisons // of an entry
}

func (b *answerBudget) spend(bytes int64) {
	if b.left -= bytes; b.hold == nil || bytes == 0 {
		return
	}
	if b.refusal = b.hold.Take(bytes); b.refusal != nil {
		b.left, b.exceeded = -1, true
	}
}

func (d *Database) newAnswerBudget() *answerBudget {
	if !d.IsOpen() {
		return &answerBudget{}
	}
	return &answerBudget{left: min(d.backend().SizeInUse()+answerMargin, maxAnswer)}
}

const answerTooLarge = "etcdserver: the answer of the transaction is too large: ask for fewer ranges"

// lost is the answer to a transaction in the log whose budget was exceeded. The budget
// differs between members, so it must not decide what is written.
func (b *answerBudget) lost(done *pb.TxnResponse) error {
	why := answerTooLarge
	if b.refusal != nil {
		why = b.refusal.Error()
	}
	return status.Errorf(codes.ResourceExhausted, "%s. It was carried out (succeeded: %t, revision %d)",
		why, done.Succeeded, done.Header.Revision)
}

// boundedTxn is a transaction whose range operations find nothing once the budget is used up.
type boundedTxn struct {
	mvcc.TxnWrite
	budget *answerBudget
}

// Range implements mvcc.ReadView. Only range operations ask for the total count. The other reads
// are for comparisons and previous values, on which writes depend.
func (t boundedTxn) Range(ctx context.Context, key, end []byte, o mvcc.RangeOptions) (*mvcc.RangeResult, error) {
	if o.WithTotalCount && t.budget.left < 0 {
		t.budget.exceeded = true
		return &mvcc.RangeResult{}, nil
	}
	found, err := t.TxnWrite.Range(ctx, key, end, o)
	if err == nil && o.WithTotalCount {
		var size int64
		for _, kv := range found.KVs {
			size += int64(len(kv.Key) + len(kv.Value) + itemOverhead)
		}
		t.budget.spend(size)
	}
	return found, err
}

// boundedKV is the keys for one transaction that only reads.
type boundedKV struct {
	mvcc.KV
	budget *answerBudget
}

// Read implements mvcc.KV.
func (k boundedKV) Read(mode mvcc.ReadTxMode, trace *traceutil.Trace) mvcc.TxnRead {
	return boundedTxn{mvcc.NewReadOnlyTxnWrite(k.KV.Read(mode, trace)), k.budget}
}
