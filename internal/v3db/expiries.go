package v3db

import (
	"sync"
	"sync/atomic"
	"time"

	"pando/store/share"
)

// sharedExpiries counts in advance the work of deleting the shared keys below directories with a TTL,
// because an expiry cannot be refused. Any goroutine may use it.
type sharedExpiries struct {
	sharing *share.Sharing
	work    atomic.Int64

	mu  sync.Mutex // held during a count
	due time.Time  // of the next count
}

// A count visits the keys, so the next count waits in proportion. A write takes several times
// recountPerNode, so only a small part of the keys can be new meanwhile.
const (
	recountAfter   = 10 * time.Millisecond
	recountPerNode = time.Microsecond
)

// memory returns the bytes of that work, as of a moment ago.
func (e *sharedExpiries) memory() int64 {
	if !e.sharing.Any() {
		e.work.Store(0)
		return 0
	}
	if e.mu.TryLock() {
		defer e.mu.Unlock()
		if time.Now().After(e.due) {
			keys := e.sharing.Published().Expiring()
			e.work.Store(deletionWork(keys.Keys, keys.NameBytes))
			e.due = time.Now().Add(recountAfter + time.Duration(keys.Visited)*recountPerNode)
		}
	}
	return e.work.Load()
}
