package peer

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"sync"
	"time"
)

// maxTargets bounds the calls that All and Each have under way.
const maxTargets = 128

// All asks each URL or member once, all at the same time, and yields the answers as they come. Failures are
// left out, and so are targets beyond maxTargets. No question is under way when the loop has ended.
func All[T cmp.Ordered, A any](ctx context.Context, timeout time.Duration, targets []T, ask func(context.Context, T) (A, error)) iter.Seq[A] {
	targets = slices.Compact(slices.Sorted(slices.Values(targets)))
	targets = targets[:min(len(targets), maxTargets)]
	return func(yield func(A) bool) {
		var asking sync.WaitGroup
		defer asking.Wait()
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		answers := make(chan *A, len(targets)) // one for each target; nil after a failure
		for _, target := range targets {
			asking.Go(func() {
				if a, err := ask(ctx, target); err == nil {
					answers <- &a
				} else {
					answers <- nil
				}
			})
		}
		for range targets {
			if a := <-answers; a != nil && !yield(*a) {
				return
			}
		}
	}
}

// Each calls ask for all members at the same time, and returns the results in their order.
func Each[M, A any](members []M, ask func(M) A) []A {
	answers := make([]A, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() { answers[i] = ask(m) })
		if (i+1)%maxTargets == 0 {
			asking.Wait()
		}
	}
	asking.Wait()
	return answers
}
