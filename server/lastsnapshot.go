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

// coverSharedWrites returns when a durable snapshot covers every write to a shared directory. An
// etcd that went on with this directory would replay those without their v2 copies. Its v2 index
// would fall behind, and every later write with a prevIndex would fail, in any directory.
//
// It is called at a stop, when no more entries arrive. The last ones may still be being applied.
func (s *server) coverSharedWrites() {
	ctx, cancel := context.WithTimeout(noContext, lastSnapshotTime)
	defer cancel()
	var err error
	for covered := uint64(0); err == nil && covered < s.machine.LastShared(); {
		covered = s.machine.LastShared()
		err = s.node.AwaitSnapshot(ctx, covered)
	}
	if err != nil && !errors.Is(err, raft.ErrStopped) {
		s.log.Warn("no snapshot covers the writes to shared directories: "+
			"start and stop pando once more before etcd gets this directory", zap.Error(err))
	}
}
