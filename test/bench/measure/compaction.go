package measure

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/server/content"
)

// compaction is the name of a load that the generator does not have.
const compaction = "compaction"

// besideCompaction writes a history of large values. It then finds the longest put of one client
// while that history is compacted.
func (t *turn) besideCompaction(at target) figures {
	t.loadAt(patience, at.endpoints, at.pids, "put", "--v3", "--clients", fmt.Sprint(busy),
		"--value-size", largeValue, "--count", fmt.Sprint(t.bench.Form.largeKeys()/10))
	pause(t.ctx, t.bench.Form.Quiet) // for the last commit of those
	ctx, cancel := context.WithTimeout(t.ctx, patience)
	defer cancel()
	c := content.Connect(t, at.endpoints)
	first, err := c.Put(ctx, "/beside", "")
	if err != nil {
		t.Fatal(err)
	}
	compacting, compacted := context.WithCancel(ctx)
	var compactor sync.WaitGroup
	var failed error
	compactor.Go(func() {
		defer compacted()
		_, failed = c.Compact(ctx, first.Header.Revision, clientv3.WithCompactPhysical())
	})
	var longest time.Duration
	for more := true; more; more = err == nil && compacting.Err() == nil {
		began := time.Now()
		_, err = c.Put(ctx, "/beside", "")
		longest = max(longest, time.Since(began))
	}
	compactor.Wait()
	if err := cmp.Or(err, failed); err != nil {
		t.Fatal(err)
	}
	return figures{values: map[string]float64{"max-us": float64(longest.Microseconds())}}
}
