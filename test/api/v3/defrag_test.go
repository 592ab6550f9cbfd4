//go:build long

package v3

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
)

// fillMiB writes so many keys of 1 MiB.
func fillMiB(t *testing.T, c *clientv3.Client, prefix string, n int) {
	t.Helper()
	for i := range n {
		must.Return(t)(c.Put(t.Context(), fmt.Sprint(prefix, i), strings.Repeat("x", 1<<20)))
	}
}

func TestDefragmentsByItself(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	c, ctx, ok := connect(t, s), t.Context(), must.Return(t)
	fillMiB(t, c, "gone", 60)
	fillMiB(t, c, "kept", 3)
	deleted, err := c.Delete(ctx, "gone", clientv3.WithPrefix())
	ok(nil, err)
	ok(c.Compact(ctx, deleted.Header.Revision))
	s.AwaitLog(t, "defragmented the v3 database")
	status, err := c.Status(ctx, s.Endpoint)
	ok(nil, err)
	file, err := os.Stat(filepath.Join(s.Dir, "member/snap/db"))
	ok(nil, err)
	all, err := c.Get(ctx, "", clientv3.WithPrefix())
	if err != nil || len(all.Kvs) != 3 || status.DbSize > 8<<20 || file.Size() > 60<<20 {
		t.Errorf("%d keys in %d bytes of a file of %d: %v", len(all.Kvs), status.DbSize, file.Size(), err)
	}
}

// TestKillDuringDefragmentations: each acknowledged entry has its effect exactly once. Snapshots are
// frequent, so the log cannot make up for a file that lacks something.
func TestKillDuringDefragmentations(t *testing.T) {
	t.Parallel()
	dir, ok := t.TempDir(), must.Return(t)
	var acknowledged int64
	for round := range 8 {
		s := start(t, dir, "--snapshot-count=20")
		c := connect(t, s)
		if round == 0 {
			fillMiB(t, c, "big", 6)
		}
		counter, err := c.Get(t.Context(), "counter")
		ok(nil, err)
		leases, err := c.Leases(t.Context())
		ok(nil, err)
		if acknowledged > 0 && (counter.Count != 1 || counter.Kvs[0].Version < acknowledged || counter.Kvs[0].Version > acknowledged+1) ||
			len(leases.Leases) > round {
			t.Fatalf("after %d puts: %v, and %d leases", acknowledged, counter.Kvs, len(leases.Leases))
		}
		ctx, cancel := context.WithCancel(t.Context())
		var clients sync.WaitGroup
		clients.Go(func() {
			for ctx.Err() == nil {
				_, _ = c.Defragment(ctx, s.Endpoint) // the kill ends one
			}
		})
		enough, reached := context.WithCancel(ctx)
		clients.Go(func() {
			defer reached()
			for n := 0; count(ctx, c, &acknowledged); n++ {
				if n == 20+7*round {
					reached()
				}
			}
		})
		s.AwaitLog(t, "defragmented the v3 database")
		<-enough.Done()
		s.Kill()
		cancel()
		clients.Wait()
	}
	s := start(t, dir)
	if left, _ := filepath.Glob(filepath.Join(s.Dir, "member/snap/db.tmp.*")); len(left) > 0 {
		t.Errorf("%v are left", left)
	}
	if r, err := connect(t, s).Get(t.Context(), "big", clientv3.WithPrefix()); err != nil || len(r.Kvs) != 6 {
		t.Errorf("the large keys are not all there: %v", err)
	}
}

// count raises the version of the counter between the grant and the revocation of a lease.
func count(ctx context.Context, c *clientv3.Client, version *int64) bool {
	lease, err := c.Grant(ctx, 1000)
	if err != nil {
		return false
	}
	put, err := c.Put(ctx, "counter", "", clientv3.WithPrevKV())
	if err != nil {
		return false
	}
	*version = put.PrevKv.GetVersion() + 1
	_, err = c.Revoke(ctx, lease.ID)
	return err == nil
}
