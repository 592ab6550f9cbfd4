package member

import (
	"cmp"
	"sync"
	"time"

	"pando/metrics"
)

// observer is the engine's raft.Observer. It keeps what the metrics cannot be asked for.
type observer struct {
	*metrics.Metrics

	mu       sync.Mutex
	leader   uint64        // 0 if there is none
	changed  chan struct{} // nil until somebody wants to know
	syncTime time.Duration // each sync weighs an eighth less than the next
	syncedAt time.Time
}

// LeaderChanged wakes those who watch.
func (o *observer) LeaderChanged(leader uint64) {
	o.Metrics.LeaderChanged(leader)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.leader = leader; o.changed != nil {
		close(o.changed)
		o.changed = nil
	}
}

func (o *observer) watch() (leader uint64, changed <-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.changed == nil {
		o.changed = make(chan struct{})
	}
	return o.leader, o.changed
}

// Synced adds to the mean.
func (o *observer) Synced(took time.Duration) {
	o.Metrics.Synced(took)
	o.mu.Lock()
	defer o.mu.Unlock()
	before := cmp.Or(o.syncTime, took)
	o.syncTime, o.syncedAt = before+(took-before)/8, time.Now()
}

// SyncTime is the mean time of the last few syncs of the log, and when the last one ended.
func (m *Member) SyncTime() (mean time.Duration, at time.Time) {
	m.observer.mu.Lock()
	defer m.observer.mu.Unlock()
	return m.observer.syncTime, m.observer.syncedAt
}
