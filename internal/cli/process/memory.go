package process

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"pando/internal/host"
)

// LimitMemory has the garbage collector work harder as the process comes near its limit: the one that is given in bytes, if
// that is not 0; else GOMEMLIMIT; else most of what the machine and the control groups allow.
func LimitMemory(given int64, l host.Limits) {
	switch {
	case given > 0:
		debug.SetMemoryLimit(given)
	case os.Getenv("GOMEMLIMIT") == "" && l.Memory > 0:
		debug.SetMemoryLimit(heapLimit(l))
	}
}

// heapLimit is how much of the memory is for Go: all but a tenth or host.ProgramMemory, and half of it in any case.
func heapLimit(l host.Limits) int64 {
	return l.Memory - min(l.Memory/2, max(l.Memory/10, host.ProgramMemory))
}

const (
	// minHeap is the heap below which Go does not collect when its percentage is 100.
	minHeap = 4 << 20
	// mostGarbage is how much garbage gathers at most under a heavy load, if there is less in use and memory for it.
	mostGarbage = 44 << 20
	// mostGrowth is how much more garbage a collection waits for than the last one did.
	mostGrowth = 6 << 20
	// often is how often a small heap is collected under a load.
	often = time.Second
)

// collector adapts the percentage of garbage, compared to what is in use, that the garbage collector waits for.
//
// Go's own 100 % has a small heap collected many times a second under a load, which costs a tenth of a write; more makes an
// idle server larger than it needs to be. So the garbage may be what a second allocates, between minHeap and most.
type collector struct {
	most    int64 // bytes of garbage
	percent int   // as it was set last
	at      time.Time
	total   uint64 // bytes that had been allocated by then
}

// AdaptCollector begins to adapt the garbage collector to the load. A GOGC in the environment holds, and then it does nothing.
func AdaptCollector() {
	if os.Getenv("GOGC") != "" {
		return
	}
	limit := debug.SetMemoryLimit(-1)
	c := &collector{most: min(mostGarbage, limit/16), percent: 100, at: time.Now(), total: readHeap().total}
	c.afterCollection()
}

// afterCollection waits, without a goroutine, for the end of a collection, sets what the next one waits for, and so on.
func (c *collector) afterCollection() {
	// The object is garbage at once. Its size keeps it out of the blocks that the runtime packs small ones into.
	runtime.AddCleanup(new([4]*int), func(c *collector) {
		if percent := currentPercent(); percent >= 0 { // a start turns the collector off, and on again
			c.percent = percent
			c.adapt(readHeap(), time.Now())
		}
		c.afterCollection()
	}, c)
}

// currentPercent is negative while the collector is off.
func currentPercent() int {
	s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(s)
	return int(int64(s[0].Value.Uint64()))
}

// heap is what the runtime tells about memory.
type heap struct {
	live, roots uint64 // bytes found in use, and those of stacks and globals
	total       uint64 // bytes allocated since the start
}

func readHeap() heap {
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/globals:bytes"}, {Name: "/gc/heap/allocs:bytes"},
	}
	metrics.Read(s)
	return heap{live: s[0].Value.Uint64(), roots: s[1].Value.Uint64() + s[2].Value.Uint64(), total: s[3].Value.Uint64()}
}

// adapt sets the percentage anew if that makes a difference: it stops the process for a moment.
func (c *collector) adapt(h heap, now time.Time) {
	want := c.percentFor(h, now.Sub(c.at))
	c.at, c.total = now, h.total
	if 4*want < 3*c.percent || 9*want > 10*c.percent || want == 100 && c.percent != want {
		debug.SetGCPercent(want)
		c.percent = want
	}
}

// percentFor returns the percentage with which the next collection comes in `often`, if the load stays the same; 100 at least.
// From one collection to the next the garbage doubles at most, within mostGrowth: a short burst is no load.
func (c *collector) percentFor(h heap, since time.Duration) int {
	longer := min(2, often.Seconds()/max(since, time.Millisecond).Seconds())
	last := float64(h.total - c.total)
	garbage := min(last*longer, last+mostGrowth, float64(c.most))
	// Go multiplies with it both what it has found in use and minHeap, and takes the larger result.
	inUse := 100 * garbage / float64(h.live+h.roots+1)
	least := 100 * (garbage + float64(h.live)) / minHeap
	return max(100, int(min(inUse, least)))
}
