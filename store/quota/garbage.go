package quota

import (
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"

	"pando/internal/host"
)

const (
	// checkEvery is how many bytes of work lie between two looks at the process's memory.
	checkEvery = 256 << 10
	// leastGrowth is how much the process grows between two forced collections. In a very small
	// container, the live data alone can exceed the limit.
	leastGrowth = 4 << 20
)

// garbage is the state of AwaitCollection.
type garbage struct {
	work atomic.Int64 // the bytes of the callers since the last look
	over atomic.Bool  // see OverLimit

	mu    sync.Mutex // held during a look and its collection
	floor int64      // the least memory that the process has held since the last forced collection
}

// AwaitCollection collects the garbage if the process is about to outgrow its machine, and otherwise
// returns at once. Work that copies so many bytes several times calls it first.
//
// Go slows such work down to stay below its memory limit, but gives up when collecting takes half of
// the CPU time. Large values and mass deletions reach that point if the heap has many small keys.
func (a *Account) AwaitCollection(bytes int) {
	g := &a.garbage
	if g.work.Add(int64(bytes)) < checkEvery {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	defer g.work.Store(0) // the count stays high during the collection, so other callers wait too
	held := heldMemory()
	g.floor = min(g.floor, held)
	// A limit far below the machine's memory is only the operator's wish, and is not worth a wait.
	limit := max(int64(host.ProcessMemoryLimit()), a.memory/8*7)
	if held > max(limit, g.floor+leastGrowth) {
		debug.FreeOSMemory()
		g.floor = heldMemory()
	}
	g.over.Store(g.floor > limit)
}

// OverLimit reports whether the process has stayed above its memory limit since a forced collection.
func (a *Account) OverLimit() bool { return a.garbage.over.Load() }

// heldMemory is what Go compares with its memory limit.
func heldMemory() int64 {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	return int64(s[0].Value.Uint64() - s[1].Value.Uint64())
}
