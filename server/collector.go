package server

import (
	"runtime/debug"
	"sync"
)

// largeDatabase is from how many bytes in use on the garbage of a start is worth a collection.
const largeDatabase = 16 << 20

// pauseCollector turns the garbage collector off until resume is first called.
func pauseCollector() (resume func()) {
	percent := debug.SetGCPercent(-1)
	return sync.OnceFunc(func() { debug.SetGCPercent(percent) })
}

// openDatabase returns raft.Config.Restored. mvcc decodes every value of the v3 database and keeps
// none, so the collector has to run by then.
func (s *server) openDatabase(resumeCollector func()) func(snapshot, last uint64) error {
	return func(snapshot, last uint64) error {
		if s.machine.Database().Exists() {
			resumeCollector()
		}
		return s.machine.Restored(snapshot, last)
	}
}

// releaseGarbage gives back the memory that opening a large database and replaying the log took.
func (s *server) releaseGarbage() {
	if s.machine.Database().Size() >= largeDatabase {
		s.wg.Go(debug.FreeOSMemory)
	}
}
