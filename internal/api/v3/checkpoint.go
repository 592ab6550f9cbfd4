package v3

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/lease"
	"go.uber.org/zap"

	"pando/internal/wait"
	"pando/store/compat"
)

// A checkpoint is a log entry that says how much time a lease has left. The next leader goes on from
// there instead of from the whole TTL. So a renewal is answered only after another entry has cleared
// the checkpoint. Every leader does that; Options.LeaseCheckpoints only says whether it writes new
// ones. Pando 1.0 renews without clearing, so there are none while a member's record has its level.
// Nor are there any while an etcd may be one, which clears them only if it has the flag.

const (
	// shortestCheckpointPause and longestCheckpointPause bound the time between two rounds of
	// checkpoints. In between it grows with the number of leases, which bounds what they write.
	shortestCheckpointPause = 5 * time.Second
	longestCheckpointPause  = 5 * time.Minute
	checkpointPausePerLease = 10 * time.Millisecond
	// checkpointsPerEntry keeps an entry below 32 KiB.
	checkpointsPerEntry = 1000
)

// checkpoints is what the leader of one term knows about them. Only its goroutine, keepCheckpoints,
// proposes them, so a clearing entry always follows the checkpoint that it is meant for.
type checkpoints struct {
	mu      sync.Mutex
	noted   map[lease.LeaseID]bool // leases that may have a checkpoint, in the log or on its way there
	toClear map[lease.LeaseID]bool // those of them for which a renewal waits
	wake    chan struct{}          // capacity 1: toClear is not empty
}

func newCheckpoints(noted []lease.LeaseID) *checkpoints {
	c := &checkpoints{noted: map[lease.LeaseID]bool{}, toClear: map[lease.LeaseID]bool{}, wake: make(chan struct{}, 1)}
	for _, id := range noted {
		c.noted[id] = true
	}
	return c
}

// renew gives a lease its whole TTL. If it may have a checkpoint, renew has that cleared instead and
// returns lease.ErrNotPrimary, at which callers try again. c is nil if this member has never led.
func (c *checkpoints) renew(lessor lease.Lessor, id lease.LeaseID) (ttl int64, err error) {
	if c == nil {
		return lessor.Renew(id)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.noted[id] {
		return lessor.Renew(id)
	}
	c.toClear[id] = true
	wait.Signal(c.wake)
	return 0, lease.ErrNotPrimary
}

// due returns a checkpoint for each lease that has not been renewed for so long. From now on their
// renewals wait.
func (c *checkpoints) due(leases []*lease.Lease, unrenewed time.Duration) (all []*pb.LeaseCheckpoint) {
	c.mu.Lock()
	defer c.mu.Unlock()
	noted := map[lease.LeaseID]bool{} // without the leases that have ended
	for _, l := range leases {
		if left := l.Remaining(); left > 0 && left.Seconds() <= float64(l.TTL())-unrenewed.Seconds() {
			all = append(all, &pb.LeaseCheckpoint{ID: int64(l.ID), Remaining_TTL: int64(math.Ceil(left.Seconds()))})
			noted[l.ID] = true
		} else if c.noted[l.ID] {
			noted[l.ID] = true
		}
	}
	c.noted = noted
	return all
}

// awaited returns a clearing for each lease whose renewal waits for one.
func (c *checkpoints) awaited() (all []*pb.LeaseCheckpoint) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range c.toClear {
		all = append(all, &pb.LeaseCheckpoint{ID: int64(id)})
	}
	clear(c.toClear)
	return all
}

// cleared lets renewals go on.
func (c *checkpoints) cleared(all []*pb.LeaseCheckpoint) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, one := range all {
		delete(c.noted, lease.LeaseID(one.ID))
		delete(c.toClear, lease.LeaseID(one.ID))
	}
}

// keepCheckpoints writes and clears checkpoints while this member leads in a term. A clearing that
// fails is asked for again by the renewal.
func (p *primary) keepCheckpoints(leading context.Context, term uint64, c *checkpoints) {
	pause := shortestCheckpointPause
	next := time.NewTimer(pause)
	defer next.Stop()
	if !p.options.LeaseCheckpoints {
		next.Stop()
	}
	for {
		select {
		case <-c.wake:
			if all := c.awaited(); p.writeCheckpoints(leading, term, all) {
				c.cleared(all)
			}
		case <-next.C:
			leases := p.db.Lessor().Leases()
			if !compat.Published(p.db.Options().Store.View()).HasFirstRelease() && p.etcd3() == "" {
				p.writeCheckpoints(leading, term, c.due(leases, pause))
			}
			pause = time.Duration(len(leases)) * checkpointPausePerLease
			pause = min(max(pause, shortestCheckpointPause), longestCheckpointPause)
			next.Reset(pause)
		case <-leading.Done():
			return
		}
	}
}

// writeCheckpoints reports whether all of them have been applied.
func (p *primary) writeCheckpoints(leading context.Context, term uint64, all []*pb.LeaseCheckpoint) bool {
	const checkpointBytes = 32
	for batch := range slices.Chunk(all, max(1, min(checkpointsPerEntry, p.options.RequestBytes/2/checkpointBytes))) {
		r := &pb.InternalRaftRequest{LeaseCheckpoint: &pb.LeaseCheckpointRequest{Checkpoints: batch}}
		if err := p.proposer.writeInTerm(leading, term, r); err != nil {
			p.log.Debug("cannot write lease checkpoints, will retry", zap.Error(err))
			return false
		}
	}
	return true
}
