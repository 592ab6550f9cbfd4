package server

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

// etcdLockout implements machine.Lockout.
type etcdLockout struct {
	snapDir string
	log     *zap.Logger

	holds  atomic.Bool
	mu     sync.Mutex // held while the directory is changed
	failed bool       // and that was logged
}

// Holds implements machine.Lockout.
func (l *etcdLockout) Holds() bool { return l.holds.Load() }

// Begin implements machine.Lockout. A full disk must not end the member, so after a failure the
// next entry tries again.
func (l *etcdLockout) Begin() {
	if l.holds.Load() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	err := recovery.LockOutEtcd(host.FS(), l.snapDir)
	if err != nil && !l.failed {
		l.log.Error("cannot keep etcd from starting on this directory, where it would lose writes; will retry", zap.Error(err))
	}
	l.holds.Store(err == nil)
	l.failed = err != nil
}

// lastSnapshotTime bounds the wait for the snapshot at a stop.
const lastSnapshotTime = 10 * time.Second

// writeLastSnapshot covers the applied entries that etcd would replay differently with a durable
// snapshot, and returns the index up to which it has succeeded.
//
// It is called at a stop, when no more entries arrive. The last ones may still be being applied.
func (s *server) writeLastSnapshot() (covered uint64) {
	ctx, cancel := context.WithTimeout(noContext, lastSnapshotTime)
	defer cancel()
	for last := s.machine.LastUnportable(); covered < last; last = s.machine.LastUnportable() {
		if err := s.node.AwaitSnapshot(ctx, last); err != nil {
			if !errors.Is(err, raft.ErrStopped) {
				s.log.Warn("no snapshot covers the writes that etcd cannot replay", zap.Error(err))
			}
			break
		}
		covered = last
	}
	return covered
}

// settleLockout admits etcd if the log has nothing after covered that etcd would replay
// differently. The engine has stopped.
func (s *server) settleLockout(covered uint64) {
	unportable := func(e *raftpb.Entry) bool { return e.GetIndex() > covered && s.machine.MayBeUnportable(e) }
	switch {
	case s.node.Err() != nil: // a failed disk is left alone
	case slices.ContainsFunc(s.node.Unapplied(), unportable) || covered < s.machine.LastUnportable():
		s.lockout.Begin()
		s.log.Warn("etcd will not start on this directory, because it cannot replay the end of the log. " +
			"To go back to etcd, start all members, end the writes to shared directories, and stop them again")
	default:
		var err error
		if s.machine.Database().IsOpen() {
			err = wal.AdmitEtcd35(host.FS(), s.cfg.WALDir)
		}
		if err = errors.Join(err, recovery.AdmitEtcd(host.FS(), s.cfg.SnapDir)); err != nil {
			s.log.Warn("etcd will not start on this directory", zap.Error(err))
		}
	}
}
