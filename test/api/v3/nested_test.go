package v3

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// With 3,000 keys, or one large key, these comparisons would hold up the log for minutes.
func TestNestedComparisonsAreRefusedBeforeTheLog(t *testing.T) {
	t.Parallel()
	c, ctx := connect(t, start(t, "")), server.Context(t)
	one := clientv3.Compare(clientv3.Version("k"), ">", -1)
	for name, comparison := range map[string]clientv3.Cmp{"a key": one, "a range": one.WithPrefix()} {
		op := clientv3.OpTxn(slices.Repeat([]clientv3.Cmp{comparison}, 40), nil, nil)
		op = clientv3.OpTxn(nil, slices.Repeat([]clientv3.Op{op}, 40), nil)
		_, err := c.Txn(ctx).Then(append(slices.Repeat([]clientv3.Op{op}, 20), clientv3.OpPut("written", ""))...).Commit()
		if !errors.Is(err, rpctypes.ErrTooManyOps) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if got, err := c.Get(ctx, "written"); err != nil || got.Count != 0 {
		t.Errorf("a refused transaction has written: %v, %v", got, err)
	}
}

func TestFencedBatchesOfConditionalPuts(t *testing.T) {
	t.Parallel()
	c, ctx := connect(t, start(t, "")), server.Context(t)
	must.Return(t)(c.Put(ctx, "lock", "mine"))
	fence := []clientv3.Cmp{clientv3.Compare(clientv3.Value("lock"), "=", "mine")}
	var batches []clientv3.Op
	for batch := range 60 {
		var puts []clientv3.Op
		for i := range 30 {
			dir := fmt.Sprintf("k/%d/%d/", batch, i)
			empty := clientv3.Compare(clientv3.CreateRevision(dir), "=", 0).WithPrefix()
			puts = append(puts, clientv3.OpTxn([]clientv3.Cmp{empty}, []clientv3.Op{clientv3.OpPut(dir+"owner", "")}, nil))
		}
		batches = append(batches, clientv3.OpTxn(fence, puts, nil))
	}
	must.Return(t)(c.Txn(ctx).Then(batches...).Commit())
	if got, err := c.Get(ctx, "k/", clientv3.WithPrefix(), clientv3.WithCountOnly()); err != nil || got.Count != 60*30 {
		t.Errorf("%v, %v", got, err)
	}
}
