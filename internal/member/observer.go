package member

import (
	"cmp"
	"sync"
	"time"

	"pando/internal/monitoring/metrics"
)

// observer is the engine's raft.Observer. It keeps what the metrics cannot be asked for.
type observer struct {
	*metrics.Metrics

	mu          sync.Mutex
	leader      uint64        // 0 if there is none
	former      uint64        // the leader before that
	changed     chan struct{} // closed and replaced at each change of the leader
	firstLeader time.Time     // when this process first knew a leader; zero until then
	lastLeader  time.Time     // when it last lost a leader
	elected     [5]time.Time  // when the last few leaders took over from another member, the oldest first
	syncTime    time.Duration // each sync weighs an eighth less than the next
	lastSync    time.Duration
	syncedAt    time.Time
	stalled     [3]time.Time // when the last few syncs of over a second ended, the oldest first
}

// lately is how long changes of the leader and stalls of the disk count.
const lately = 10 * time.Minute

// pushNow drops the oldest time, and appends the current time.
func pushNow(times []time.Time) {
	copy(times, times[1:])
	times[len(times)-1] = time.Now()
}

// LeaderChanged wakes those who watch.
func (o *observer) LeaderChanged(leader uint64) {
	o.Metrics.LeaderChanged(leader)
	o.mu.Lock()
	defer o.mu.Unlock()
	if leader != 0 && o.firstLeader.IsZero() {
		o.firstLeader = time.Now()
	}
	if o.leader != 0 {
		o.former, o.lastLeader = o.leader, time.Now()
	}
	if leader != 0 && o.former != 0 && leader != o.former {
		pushNow(o.elected[:])
	}
	o.leader = leader
	close(o.changed)
	o.changed = make(chan struct{})
}

// LastLeader returns the leader or, if there is none, the last leader that this process has known.
func (m *Member) LastLeader() uint64 {
	m.observer.mu.Lock()
	defer m.observer.mu.Unlock()
	return cmp.Or(m.observer.leader, m.observer.former)
}

// LeaderFlaps reports whether the leader has changed five times in the last ten minutes.
func (m *Member) LeaderFlaps() bool {
	m.observer.mu.Lock()
	defer m.observer.mu.Unlock()
	return time.Since(m.observer.elected[0]) < lately
}

// leaderTimes returns when this process first and last knew a leader. Both are zero if it never has.
func (o *observer) leaderTimes() (first, last time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.leader != 0 {
		return o.firstLeader, time.Now()
	}
	return o.firstLeader, o.lastLeader
}

// WatchLeader returns the leader, and a channel that is closed when there is another, or none.
func (m *Member) WatchLeader() (leader uint64, changed <-chan struct{}) {
	m.observer.mu.Lock()
	defer m.observer.mu.Unlock()
	return m.observer.leader, m.observer.changed
}

// Synced adds the shorter of the last two syncs to the mean, because a single pause does not mean
// that the disk is slow.
func (o *observer) Synced(took time.Duration) {
	o.Metrics.Synced(took)
	o.mu.Lock()
	defer o.mu.Unlock()
	sample := min(took, o.lastSync)
	before := cmp.Or(o.syncTime, sample)
	o.syncTime, o.lastSync, o.syncedAt = before+(sample-before)/8, took, time.Now()
	if took > time.Second {
		pushNow(o.stalled[:])
	}
}

// DiskStalls reports whether three syncs in the last ten minutes have each taken over a second.
func (m *Member) DiskStalls() bool {
	m.observer.mu.Lock()
	defer m.observer.mu.Unlock()
	return time.Since(m.observer.stalled[0]) < lately
}

// SyncTime is the mean time of the last few syncs of the log, and when the last one ended.
func (m *Member) SyncTime() (mean time.Duration, at time.Time) {
	m.observer.mu.Lock()
	defer m.observer.mu.Unlock()
	return m.observer.syncTime, m.observer.syncedAt
}
