package keyspace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/client"
	"pando/internal/cli/v3conn"
	"pando/store"
	"pando/tree"
)

// ErrTooLarge is part of the error of writes that are too many or too long for one transaction.
var ErrTooLarge = errors.New("too large for one transaction")

// Overtaken reports whether a write has failed because its key is not what was read before.
func Overtaken(err error) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && slices.Contains([]int{
		client.CodeKeyNotFound, client.CodeTestFailed, client.CodeNotFile,
		client.CodeNotDir, client.CodeNodeExists, client.CodeNotEmpty,
	}, refused.Code)
}

// maxEntry is more than any server takes in one v2 request. It would not wait for the end of one that
// is much larger, and the outcome would be unknown.
const maxEntry = 12 << 20

const opOverhead = len(`{"method":"PUT","key":"","value":""}`)

func errBeyondEntry(size int) error {
	return fmt.Errorf("%w: %w", ErrTooLarge, keyError(store.CodeInvalidForm, fmt.Sprint(size, " bytes"), 0))
}

// Gather collects writes for Atomically. It holds no more of them than v2 could take.
func Gather(space Space, writes iter.Seq2[Write, error]) ([]Write, error) {
	if space.Flat() {
		return Collect(writes)
	}
	size := 0
	all, err := Collect(Map(writes, func(w Write) (Write, bool) {
		if w.Remove {
			w.Node = &client.Node{Key: w.Key, Dir: w.Dir, ModifiedIndex: w.ModifiedIndex}
		} else {
			size += len(w.Key) + len(w.Value) + opOverhead
		}
		return w, size <= maxEntry
	}))
	if err == nil && size > maxEntry {
		return nil, errBeyondEntry(size)
	}
	return all, err
}

// Atomically implements Space.
func (v *V2) Atomically(ctx context.Context, writes []Write, _ WriteOptions) error {
	ops, size := removalOps(writes), 0
	for _, w := range writes {
		op := client.Op{Method: http.MethodGet, Key: w.Key, Exist: w.Exist, PrevIndex: w.PrevIndex}
		if !w.Check {
			op.Method, op.Value, op.Dir, op.TTL = http.MethodPut, w.Value, w.Dir, time.Duration(w.TTL)*time.Second
		}
		if !w.Remove {
			ops, size = append(ops, op), size+len(op.Key)+len(op.Value)+opOverhead
		}
	}
	if size > maxEntry {
		return errBeyondEntry(size)
	}
	_, err := v.Txn(ctx, ops...)
	if failed, ok := errors.AsType[*client.OpError](err); ok && uint(failed.Op) < uint(len(ops)) {
		if ops[failed.Op].PrevTag != "" && failed.Err.Code == client.CodeTestFailed {
			failed.Err.Cause = "the directory has changed, or has names that begin with _"
		}
		if failed.Err.Code == client.CodeUnauthorized {
			failed.Err.Key = ops[failed.Op].Key
		}
		return fmt.Errorf("%s: %w", Printable(ops[failed.Op].Key), failed.Err)
	}
	if IsTooLarge(err) {
		return fmt.Errorf("%w (%d operations): %w", ErrTooLarge, len(ops), err)
	}
	return err
}

// IsTooLarge reports whether a v2 transaction was refused for its size, or for its number of operations.
func IsTooLarge(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	if !ok {
		return false
	}
	return e.Code == store.CodeInvalidField || e.Code == store.CodeInvalidForm || e.Status == http.StatusRequestEntityTooLarge
}

// removalOps removes a directory with all that is in it by one operation. Its condition is the tag
// that the directory has if it holds the nodes to be removed, and no others.
func removalOps(writes []Write) (ops []client.Op) {
	inside := map[string]*tree.Draft{} // a tag depends only on the nodes' number and indexes
	for _, w := range writes {
		if w.Remove && w.Dir {
			inside[w.Key] = tree.NewDraft()
		}
	}
	var outermost []Write
	for _, w := range writes {
		var top *tree.Draft
		for i := 1; w.Remove && top == nil && i < len(w.Key); i++ {
			if w.Key[i] == '/' {
				top = inside[w.Key[:i]]
			}
		}
		if top != nil {
			top.Add(tree.NewFile(w.Key, "", tree.Attr{Modified: w.ModifiedIndex}))
		} else if w.Remove {
			outermost = append(outermost, w)
		}
	}
	for _, w := range outermost {
		op := client.Op{Method: http.MethodDelete, Key: w.Key, PrevIndex: w.PrevIndex}
		if w.Dir {
			op.Recursive, op.PrevTag = true, inside[w.Key].Finish("", tree.Attr{Modified: w.ModifiedIndex}).Tag()
		}
		ops = append(ops, op)
	}
	return ops
}

// Atomically implements Space.
func (v *V3) Atomically(ctx context.Context, writes []Write, o WriteOptions) error {
	err := v.withWriter(o, func(w *writer) error { return w.transact(ctx, writes) })
	switch {
	case errors.Is(err, rpctypes.ErrTooManyOps):
		return fmt.Errorf("%w (%d operations, beyond --max-txn-ops): %w", ErrTooLarge, len(writes), err)
	case v3conn.TooLarge(err):
		return fmt.Errorf("%w: %w", ErrTooLarge, err)
	case Overtaken(err):
		return v.blame(ctx, writes)
	case denied(err):
		return cmp.Or(v.findDenied(ctx, writes), err)
	}
	return err
}

// findDenied returns a refusal that names the key without a right, or nil. It changes nothing: the
// server checks the rights for both branches, but never takes the second without a comparison.
func (v *V3) findDenied(ctx context.Context, writes []Write) error {
	for _, w := range writes {
		txn := &pb.TxnRequest{Success: []*pb.RequestOp{rangeOp(w.Key)}}
		if !w.Check {
			txn.Failure = []*pb.RequestOp{deleteOp(span{from: w.Key})}
		}
		_, err := v.kv.Txn(ctx, txn)
		if denied(err) {
			return err
		}
		if err != nil {
			break
		}
	}
	return nil
}

// blame looks for the write whose condition has failed, which the v3 API does not name.
func (v *V3) blame(ctx context.Context, writes []Write) error {
	for _, w := range writes {
		found, err := v.kv.Range(ctx, rangeOp(w.Key).GetRequestRange())
		if err != nil {
			break
		}
		var index uint64
		if len(found.Kvs) > 0 {
			index = uint64(found.Kvs[0].ModRevision)
		}
		if index != w.PrevIndex {
			return fmt.Errorf("%s: %w", Printable(w.Key), conditionOf(w).explain(found, found.Header.GetRevision()))
		}
	}
	return keyError(client.CodeTestFailed, "a key has changed meanwhile", 0)
}
