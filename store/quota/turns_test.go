package quota

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
)

func TestHowManyLargeWritesHaveATurnAtOnce(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel() // a write that need not wait gets its turn even then
	for v3MiB, want := range map[int64]int{0: 5, 20: 2, 32: 1, 50: 1} {
		a, _ := smallMachine(0, &countedV3{keys: v3MiB * mib})
		got := 0
		for got < 100 && a.AwaitTurn(ended, mib) != nil {
			got++
		}
		if got != want {
			t.Errorf("beside %d MiB of keys, %d writes have a turn, want %d", v3MiB, got, want)
		}
	}
}

func TestLargeWritesGetTheirTurnsInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := smallMachine(0, &countedV3{keys: 28 * mib})
		done := a.AwaitTurn(t.Context(), mib)
		impatient, leave := context.WithCancel(t.Context())
		served := make(chan string, 3)
		queue := func(ctx context.Context, name string, bytes int64) {
			go func() {
				if done := a.AwaitTurn(ctx, bytes); done != nil {
					served <- name
					done()
				}
			}()
			synctest.Wait()
		}
		queue(impatient, "impatient", mib)
		queue(t.Context(), "large", 2*mib)
		queue(t.Context(), "small", mib/8)
		leave()
		synctest.Wait()
		if len(served) > 0 {
			t.Fatalf("the %s write has not waited", <-served)
		}
		done()
		if got := []string{<-served, <-served}; !slices.Equal(got, []string{"large", "small"}) {
			t.Errorf("the order is %v, want the large write first", got)
		}
	})
}
