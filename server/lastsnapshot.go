package server

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"pando/raft"
)

// lastSnapshotTime bounds the wait for the snapshot at a stop.
const lastSnapshotTime = 10 * time.Second

// writeLastSnapshot returns when a durable snapshot covers every entry that etcd would replay
// differently, such as a shared write without its v2 copy. etcd's v2 index would fall behind, and
// every later write with a prevIndex would fail, in any directory.
//
// It is called at a stop, when no more entries arrive. The last ones may still be being applied.
func (s *server) writeLastSnapshot() {
	ctx, cancel := context.WithTimeout(noContext, lastSnapshotTime)
	defer cancel()
	var err error
	for covered := uint64(0); err == nil && covered < s.machine.LastUnportable(); {
		covered = s.machine.LastUnportable()
		err = s.node.AwaitSnapshot(ctx, covered)
	}
	if err != nil && !errors.Is(err, raft.ErrStopped) {
		s.log.Warn("no snapshot covers the writes that etcd cannot replay: "+
			"start and stop pando once more before etcd gets this directory", zap.Error(err))
	}
}
