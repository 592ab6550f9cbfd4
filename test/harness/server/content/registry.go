package content

import (
	"fmt"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	v2 "pando/client"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// Register keeps the keys /c/0, /c/1 and so on alive until the test ends. Each has its own TTL or lease.
func Register(t testing.TB, endpoint string, v3 bool, keys int, ttl time.Duration) {
	if v3 {
		kv := Connect(t, endpoint)
		for i := range keys {
			lease, err := kv.Grant(t.Context(), int64(ttl.Seconds()))
			must.Succeed(t, err)
			must.Return(t)(kv.Put(t.Context(), fmt.Sprint("/c/", i), "", clientv3.WithLease(lease.ID)))
			must.Return(t)(kv.KeepAlive(t.Context(), lease.ID))
		}
		return
	}
	c, err := v2.New(v2.Config{Endpoints: []string{endpoint}, Timeout: server.Patience})
	must.Succeed(t, err)
	all := make([]v2.Op, keys)
	for i := range all {
		all[i] = v2.Op{Method: "PUT", Key: fmt.Sprint("/c/", i), TTL: ttl}
	}
	for ops := range slices.Chunk(all, 100) {
		must.Return(t)(c.Txn(t.Context(), ops...))
		server.Repeat(t, ttl/4, func(int) {
			_, err := c.Txn(t.Context(), ops...)
			for i := range ops {
				ops[i].Refresh = err == nil // the keys may have expired on a busy machine
			}
		})
	}
}
