package dbfile

import (
	"runtime/metrics"
	"time"

	bolt "go.etcd.io/bbolt"

	"pando/snapshot/boltfile"
)

const (
	// memoryLookEvery is a small part of the time in which a recursion reaches Go's limit for a stack.
	memoryLookEvery = 100 * time.Millisecond
	// minGrowth is how many more bytes it takes, at least, before the pages are searched again.
	minGrowth = 16 << 20
)

// watchForCycles ends the process if pages begin to point to each other while the file is open. bbolt
// follows them without a bound, on the stack or on the heap, and nothing can recover from that. A
// check before each call would slow all reads. So the pages are searched whenever either kind of memory
// has grown by half, which happens only a few times in the life of a sound process.
func (g *generation) watchForCycles() {
	defer g.file.catchDamage(catchFaults())
	used := []metrics.Sample{{Name: "/memory/classes/heap/stacks:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}}
	limits := make([]uint64, len(used))
	for ticks := time.Tick(memoryLookEvery); ; {
		metrics.Read(used)
		for i, limit := range limits {
			if now := used[i].Value.Uint64(); now > limit {
				if limits[i] = now + max(now/2, minGrowth); limit > 0 {
					_ = g.redo.db.View(g.endAtCycle) // it fails only on a closed file
				}
			}
		}
		select {
		case <-ticks:
		case <-g.stop:
			return
		}
	}
}

func (g *generation) endAtCycle(tx *bolt.Tx) error {
	if boltfile.HasCycle(Mapped(tx), tx.DB().Info().PageSize, uint64(tx.Cursor().Bucket().Root())) {
		g.file.endDamaged("pages point to each other")
	}
	return nil
}
