package member

import (
	"runtime/debug"
	"sync"
	"time"

	"pando/internal/wait"
)

// startPause is the longest time for which the collector stays off after the data directory is open.
// A small server serves keys by then, and has collected once instead of three times.
const startPause = 50 * time.Millisecond

// largeDatabase is from how many bytes in use on the garbage of a start is worth a collection.
const largeDatabase = 16 << 20

// collectorPause turns the garbage collector off for a while.
type collectorPause struct {
	percent int
	ended   sync.Once
}

func (p *collectorPause) begin() { p.percent = debug.SetGCPercent(-1) }

// end may be called many times.
func (p *collectorPause) end() {
	if p.percent >= 0 { // else whoever turned it off turns it on
		p.ended.Do(func() { debug.SetGCPercent(p.percent) })
	}
}

// openDatabase is raft.Config.Restored. mvcc decodes every record of the v3 database and keeps none,
// so the collector has to run by then.
func (m *Member) openDatabase(snapshot, last uint64) error {
	if m.Database().Exists() {
		m.collector.end()
	}
	return m.Machine.Restored(snapshot, last)
}

// releaseGarbage gives back the memory that opening a large database and replaying the log took.
func (m *Member) releaseGarbage() {
	if wait.For(m.life, m.guarded) && m.Database().Size() >= largeDatabase {
		debug.FreeOSMemory()
	}
}
