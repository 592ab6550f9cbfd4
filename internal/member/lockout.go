package member

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/host"
	"pando/raft"
	"pando/raft/recovery"
	"pando/raft/wal"
)

// lockout implements machine.Lockout.
type lockout struct {
	dir     string // in which etcd tests whether it can write
	log     *zap.Logger
	covered *uint64 // the index that WriteLastSnapshot has reached; nil if the start has failed

	holds  atomic.Bool
	mu     sync.Mutex // held while the directory is changed
	failed bool       // and that was logged
}

// Holds implements machine.Lockout.
func (l *lockout) Holds() bool { return l.holds.Load() }

// Begin implements machine.Lockout. A full disk must not end the member, so after a failure the
// next entry tries again.
func (l *lockout) Begin() {
	if l.holds.Load() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	err := recovery.LockOutEtcd(host.FS(), l.dir)
	if err != nil && !l.failed {
		l.log.Error("cannot keep etcd from starting on this directory, where it would lose writes; will retry", zap.Error(err))
	}
	l.holds.Store(err == nil)
	l.failed = err != nil
}

// lastSnapshotTime bounds the wait for the snapshot at a stop.
const lastSnapshotTime = 10 * time.Second

// WriteLastSnapshot covers the applied entries that etcd would replay differently with a durable
// snapshot.
//
// It is called at a stop, when no more entries arrive. The last ones may still be being applied.
func (m *Member) WriteLastSnapshot() {
	var covered uint64
	ctx, cancel := context.WithTimeout(context.Background(), lastSnapshotTime)
	defer cancel()
	for last := m.Machine.LastUnportable(); covered < last; last = m.Machine.LastUnportable() {
		if err := m.AwaitSnapshot(ctx, last); err != nil {
			if !errors.Is(err, raft.ErrStopped) {
				m.Log.Warn("no snapshot covers the writes that etcd cannot replay", zap.Error(err))
			}
			break
		}
		covered = last
	}
	m.lockout.covered = &covered
}

// settleLockout admits etcd if the log has nothing after the last snapshot that etcd would replay
// differently. The engine has stopped.
func (m *Member) settleLockout() {
	if m.lockout.covered == nil {
		return
	}
	covered := *m.lockout.covered
	unportable := func(e *raftpb.Entry) bool { return e.GetIndex() > covered && m.Machine.MayBeUnportable(e) }
	switch {
	case m.Err() != nil, m.Database().Displaced(): // a failed disk, or another's directory, is left alone
	case slices.ContainsFunc(m.Unapplied(), unportable) || covered < m.Machine.LastUnportable():
		m.lockout.Begin()
		m.Log.Warn("etcd will not start on this directory, because it cannot replay the end of the log. " +
			"Nor will pando 1.1.0 and earlier, if that has a transaction. " +
			"To go back, start all members, let them catch up, end transactions and writes to shared directories, and stop them again")
	default:
		m.warnOfLearners()
		var err error
		if m.Database().IsOpen() {
			err = wal.AdmitEtcd35(host.FS(), m.Config.WALDir)
		}
		err = errors.Join(err, recovery.AdmitEtcd(host.FS(), m.lockoutEtcd2.dir), recovery.AdmitEtcd(host.FS(), m.lockout.dir))
		if err != nil {
			m.Log.Warn("etcd will not start on this directory", zap.Error(err))
		}
	}
}

// warnOfLearners names the learners that etcd would take for voters. No write is at risk, so etcd
// is not locked out.
func (m *Member) warnOfLearners() {
	for _, id := range m.Learners() {
		if v := m.View(); !v.MarkedAsLearner(id) && !v.BesideEtcd3() && !m.Config.SelfManaged() {
			m.Log.Warn("a new member does not vote yet. If you go back to etcd, first let it catch up under Pando, or remove it: "+
				"etcd would list it as a voter, and never let it vote", zap.String("member", raft.FormatID(id)))
		}
	}
}
