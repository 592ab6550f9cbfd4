package process

import (
	"math"
	"testing"

	"pando/internal/host"
)

// What is left for others: a tenth, and something on small machines.
func TestHeapLimit(t *testing.T) {
	for memory, want := range map[int64]int64{64: 40, 32: 16, 1000: 900, 20000: 18000} {
		if got := heapLimit(host.Limits{Memory: memory << 20}); math.Abs(float64(got-want<<20)) > 1<<20 {
			t.Errorf("of %d MiB the heap gets %d, want %d", memory, got>>20, want)
		}
	}
}

func TestThreads(t *testing.T) {
	const gib = 1 << 30
	for _, c := range []struct {
		limits host.Limits
		want   int
	}{
		{host.Limits{Processors: 1, Machine: 1, Memory: gib}, ownThread},
		{host.Limits{Processors: 2, Machine: 2}, ownThread},
		{host.Limits{Processors: 8, Machine: 8, Memory: gib}, 8},
		{host.Limits{Processors: 1, Machine: 2, Memory: gib}, 2},
		{host.Limits{Processors: 0.5, Machine: 8, Memory: gib}, 2},
		{host.Limits{Processors: 2.5, Machine: 8, Memory: gib}, 3},
		{host.Limits{Processors: 1, Machine: 1, Memory: gib / 16}, 2},
	} {
		if got := threads(c.limits); got != c.want {
			t.Errorf("%+v: %d threads, want %d", c.limits, got, c.want)
		}
	}
}
