package keyspace

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// renewEvery is how long a replica writes before it renews the copies that are due.
const renewEvery = 250 * time.Millisecond

// renewAll calls renew for each copy, beginning with those that end first. It makes several calls at
// a time, because each waits for a round trip to both clusters. It returns after the first failure,
// when the calls that have begun have ended.
func renewAll[T any](ctx context.Context, w *window, copies []T, end func(T) time.Time, renew func(T) error) error {
	slices.SortFunc(copies, func(a, b T) int { return end(a).Compare(end(b)) })
	results := make(chan result, maxWindow) // never closed
	running := 0
	var failed error
	finishOne := func() {
		r := <-results
		running--
		w.note(r.took)
		failed = cmp.Or(failed, r.err)
	}
	for _, one := range copies {
		for running >= w.size {
			finishOne()
		}
		if failed != nil || ctx.Err() != nil {
			break
		}
		running++
		go func() { results <- timed(func() error { return renew(one) }) }()
	}
	for running > 0 {
		finishOne()
	}
	return cmp.Or(context.Cause(ctx), failed)
}
