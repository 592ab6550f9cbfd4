package v3

import (
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/test/harness/need"
)

// TestAnswerIsBounded: a transaction cannot multiply a value in its answer. It writes all the same.
func TestAnswerIsBounded(t *testing.T) {
	need.Test(t, need.Linux())
	t.Parallel()
	s := start(t, "")
	c, ctx := connect(t, s), t.Context()
	value := strings.Repeat("x", 1<<20)
	if _, err := c.Put(ctx, "k", value); err != nil {
		t.Fatal(err)
	}
	gets := slices.Repeat([]clientv3.Op{clientv3.OpGet("k")}, 128)
	nested := slices.Repeat([]clientv3.Op{clientv3.OpTxn(nil, gets[:40], nil)}, 40)
	rewrite := clientv3.OpPut("k", "", clientv3.WithIgnoreValue())
	for says, ops := range map[string][]clientv3.Op{"too large": gets, "revision 3": append(nested, rewrite)} {
		_, err := c.Txn(ctx).Then(ops...).Commit()
		if status.Code(err) != codes.ResourceExhausted || !strings.Contains(err.Error(), says) {
			t.Errorf("%v, want %q", err, says)
		}
	}
	r, err := c.Txn(ctx).Then(clientv3.OpTxn(nil, gets[:20], nil)).Commit()
	if err != nil {
		t.Fatal(err)
	}
	last := r.Responses[0].GetResponseTxn().Responses[19].GetResponseRange().Kvs[0]
	if last.Version != 2 || string(last.Value) != value {
		t.Errorf("version %d has %d bytes", last.Version, len(last.Value))
	}
	if most := s.Memory("VmHWM"); most > 700<<20 {
		t.Errorf("the server took %d MiB", most>>20)
	}
}
