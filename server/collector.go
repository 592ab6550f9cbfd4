package server

import (
	"runtime/debug"
	"sync"
	"time"
)

// largeDatabase is from how many bytes in use on the garbage of a start is worth a collection.
const largeDatabase = 16 << 20

// pauseCollector turns the garbage collector off until resume is first called.
func pauseCollector() (resume func()) {
	percent := debug.SetGCPercent(-1)
	if percent < 0 { // whoever turned it off turns it on
		return func() {}
	}
	return sync.OnceFunc(func() { debug.SetGCPercent(percent) })
}

// startPause is the longest time for which the collector stays off after the data directory is open.
// A small server serves keys by then, and has collected once instead of three times.
const startPause = 50 * time.Millisecond

// resumeCollectorSoon ends the pause of a server that is slow to serve keys, or never does.
func (s *server) resumeCollectorSoon() {
	defer s.resumeCollector()
	select {
	case <-time.After(startPause):
	case <-s.life.Done():
	}
}

// openDatabase is raft.Config.Restored. mvcc decodes every value of the v3 database and keeps none,
// so the collector has to run by then.
func (s *server) openDatabase(snapshot, last uint64) error {
	if s.machine.Database().Exists() {
		s.resumeCollector()
	}
	return s.machine.Restored(snapshot, last)
}

// releaseGarbage gives back the memory that opening a large database and replaying the log took.
func (s *server) releaseGarbage() {
	if s.machine.Database().Size() >= largeDatabase {
		s.wg.Go(debug.FreeOSMemory)
	}
}
