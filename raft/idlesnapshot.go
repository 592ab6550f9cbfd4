package raft

import "time"

// idleness notices pauses between writes. Only the loop uses it.
type idleness struct {
	applied uint64
	since   time.Time
}

// lasted returns for how long its callers have seen the same applied index, and no work under way.
// It cannot count ticks, because a follower makes up for several at once.
func (i *idleness) lasted(now time.Time, applied uint64, working bool) time.Duration {
	if working || applied != i.applied {
		*i = idleness{applied, now}
	}
	return now.Sub(i.since)
}

// earnsIdleSnapshot reports whether a log is long enough for a snapshot while writes pause, given the
// size of the last snapshot. The threshold is lower than logPerSnapshot, but still bounds the disk's wear.
func earnsIdleSnapshot(entries uint64, bytes, size int64) bool {
	return bytes >= max(minSnapshotBytes, size/8) && replayCost(entries, bytes) >= size
}

// snapshotIfIdle is called by each tick. A member with time to spare takes its snapshot early, so
// that its next start has less to replay.
func (l *loop) snapshotIfIdle() {
	s, cfg := l.n.snaps, l.cfg
	if s.late.Load() != nil || s.busy.Load() {
		return
	}
	last := s.newest.Load()
	if last == nil || last.Meta.Index >= l.applied || cfg.SnapshotCount > 0 ||
		!earnsIdleSnapshot(l.applied-last.Meta.Index, s.logged(), last.Size) {
		return
	}
	if l.idleness.lasted(cfg.env.now(), l.applied, l.toDisk.busy || l.toApplier.busy) >= cfg.Heartbeat {
		s.early.Store(true)
		l.n.apply.nudge()
	}
}
