//go:build long

package v3

import (
	"context"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// TestForgetsByItself: old revisions go, the latest stay.
func TestForgetsByItself(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		args []string
		keep int64
	}{
		{[]string{"--auto-compaction-retention=1s"}, 1},
		{[]string{"--auto-compaction-mode=revision", "--auto-compaction-retention=100"}, 100},
	} {
		t.Run(strings.Join(c.args, " "), func(t *testing.T) {
			t.Parallel()
			client := connect(t, start(t, "", c.args...))
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			var latest int64
			// Revision 200 is the first that is worth a compaction. With more writes one could come before
			// the last of them, and no other after it.
			for i := range 199 {
				r, err := client.Put(ctx, "k", fmt.Sprint(i))
				if err != nil {
					t.Fatal(err)
				}
				latest = r.Header.Revision
			}
			awaitCompacted(ctx, t, client, latest-c.keep-1)
			if r, err := client.Get(ctx, "k", clientv3.WithRev(latest-c.keep+1)); err != nil || len(r.Kvs) != 1 {
				t.Errorf("what should stay: %+v, %v", r, err)
			}
		})
	}
}
