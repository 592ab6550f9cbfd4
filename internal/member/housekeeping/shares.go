package housekeeping

import (
	"context"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/internal/member"
	"pando/internal/security/traffic"
	"pando/internal/wait"
	"pando/store"
)

// TendShares runs until ctx ends. It does nothing before both APIs are open.
func TendShares(ctx context.Context, m *member.Member) {
	if wait.For(ctx, m.Opened()) && wait.For(ctx, m.Database().Opened()) {
		var both sync.WaitGroup
		both.Go(func() { resumeShares(ctx, m) })
		reclaimRoom(ctx, m)
		both.Wait()
	}
}

// resumeShares has the leader complete a pending share that makes no progress: the member that was
// asked for it has failed, or the cluster was restarted or restored.
func resumeShares(ctx context.Context, m *member.Member) {
	var before *store.PendingShare
	for wait.Beat(ctx, time.Second) {
		p := m.View().Pending
		if p != nil && p == before && m.LeadsIn() != 0 {
			if result, _ := m.CompleteShare(p.Dir, traffic.Nobody); result.Err != nil { // after an error it is tried again
				m.Log.Warn("the directory is not shared", zap.String("directory", p.Dir), zap.Error(result.Err))
			}
		}
		before = p
	}
}

// reclaimRoom takes the snapshots after which the v3 database can forget how to replay shared
// writes. The size of the log alone would not bring them about on a quiet or full server.
func reclaimRoom(ctx context.Context, m *member.Member) {
	var before int64
	for pause := time.Second; wait.Sleep(ctx, pause); {
		waiting := m.Database().Reclaim()
		if waiting > 0 {
			m.RequestSnapshot()
			// A snapshot needs a new entry, and this one changes nothing. The next round tries again.
			_, _ = m.Do(ctx, store.Command{Method: store.MethodSync})
		}
		if waiting > 0 && before > 0 && waiting >= before { // snapshots are slow, or fail
			pause = min(2*pause, time.Minute)
		} else {
			pause = time.Second
		}
		before = waiting
	}
}
