package keyspace

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// renewers is how many copies a replica renews at the same time, because each renewal waits for a
	// round trip to both clusters.
	renewers = 64
	// renewEvery is how long a replica writes before it renews the copies that are due.
	renewEvery = 250 * time.Millisecond
)

// renewAll calls renew for each copy, beginning with those that end first. It returns after the first
// failure, when the calls that have begun have ended.
func renewAll[T any](ctx context.Context, copies []T, end func(T) time.Time, renew func(T) error) error {
	slices.SortFunc(copies, func(a, b T) int { return end(a).Compare(end(b)) })
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	slots := make(chan struct{}, renewers)
	var running sync.WaitGroup
	for _, one := range copies {
		slots <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		running.Go(func() {
			defer func() { <-slots }()
			if err := renew(one); err != nil {
				fail(err)
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}
