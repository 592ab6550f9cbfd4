package v3db

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/store/share"
)

// ErrShareBusy is the result of a write that may succeed after Database.AwaitShare.
var ErrShareBusy = status.Error(codes.Unavailable, share.ErrBusy.Cause)

// checkShared refuses a request that the v2 side cannot follow, before any of it is done. It reads
// no key for a caller without the rights, whom etcd's applier refuses: reading may take long, and a
// refusal tells of other keys.
func (d *Database) checkShared(r *pb.InternalRaftRequest, shares share.State, kv mvcc.KV) error {
	putsShared := func(op *pb.RequestOp) bool { return shares.Has(string(op.GetRequestPut().GetKey())) }
	t := asTxn(r)
	if t == nil || !shares.Pending() && !anyOp(t, putsShared) || !d.permits(r) {
		return nil
	}
	err := shares.Admit(d.appendWrites(nil, kv, t), d.keys)
	var refused *share.Refusal
	switch {
	case errors.Is(err, share.ErrBusy):
		return ErrShareBusy
	case !errors.As(err, &refused):
		return err
	case refused.Invalid:
		return status.Error(codes.InvalidArgument, "etcdserver: "+refused.Text)
	}
	return status.Error(codes.FailedPrecondition, "etcdserver: "+refused.Text)
}

// MayWriteShared reports whether an entry can change a key that the published state shares. Any
// goroutine may call it.
func (d *Database) MayWriteShared(data []byte) bool {
	r, err := Decode(data)
	if err != nil || r.LeaseRevoke != nil {
		return true
	}
	shares := d.sharing.Published()
	return anyOp(asTxn(r), func(op *pb.RequestOp) bool {
		deletion := op.GetRequestDeleteRange()
		return shares.Has(string(op.GetRequestPut().GetKey())) ||
			shares.Meets(share.Write{Key: string(deletion.GetKey()), End: string(deletion.GetRangeEnd())})
	})
}

// permits reports whether the caller has the rights for a request that asTxn knows.
func (d *Database) permits(r *pb.InternalRaftRequest) bool {
	return apply.CheckTxnAuth(d.auth, callerOf(r), d.lessor, asTxn(r)) == nil
}

// appendWrites adds what a transaction will write. Nested comparisons, too, see the keys as they
// were before it.
func (d *Database) appendWrites(writes []share.Write, kv mvcc.KV, t *pb.TxnRequest) []share.Write {
	for _, op := range d.chosenBranch(kv, t) {
		if r := op.GetRequestPut(); r != nil {
			writes = append(writes, share.Write{Key: string(r.Key), Value: string(r.Value)})
		} else if r := op.GetRequestDeleteRange(); r != nil {
			writes = append(writes, share.Write{Key: string(r.Key), End: string(r.RangeEnd), Delete: true})
		} else if r := op.GetRequestTxn(); r != nil {
			writes = d.appendWrites(writes, kv, r)
		}
	}
	return writes
}

// chosenBranch has etcd evaluate the comparisons alone. Without operations that cannot fail.
func (d *Database) chosenBranch(kv mvcc.KV, t *pb.TxnRequest) []*pb.RequestOp {
	if len(t.Compare) == 0 {
		return t.Success
	}
	alone := &pb.TxnRequest{Compare: t.Compare}
	answer, _, _ := txn.Txn(context.Background(), d.log, alone, false, comparing(kv, alone), nil, false)
	if answer.Succeeded {
		return t.Success
	}
	return t.Failure
}

// lockingKV reads under the lock of the write buffer instead of copying that buffer. It suits short
// reads, and the apply goroutine, which has no writer to hold up.
type lockingKV struct{ mvcc.KV }

// Read implements mvcc.KV.
func (k lockingKV) Read(_ mvcc.ReadTxMode, trace *traceutil.Trace) mvcc.TxnRead {
	return k.KV.Read(mvcc.SharedBufReadTxMode, trace)
}
