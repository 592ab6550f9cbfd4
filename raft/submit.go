package raft

import (
	"context"
	"errors"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// propose steps the queued proposals if this member leads, and forwards them if another one does.
// They wait while there is no leader, and while this leader hears no quorum: they could still be
// carried out after their callers were told of an error.
func (l *loop) propose() {
	switch {
	case !l.leading && !l.knowsLeader():
	case !l.leading && l.compat.stampedProposals(l.leader):
		l.forwarding.forward()
	case !l.leading:
		l.forwarding.forwardToEtcd()
	case l.patientWithDisk() || l.leadership.outOfTouch || l.compat.switching || l.handover.keepsSilent():
	case !l.n.queue.empty() && !l.congested():
		l.stepBatch(l.forwarding.dropStale(l.n.queue.take()))
	}
}

// stepBatch appends a batch to this leader's log.
func (l *loop) stepBatch(ps []*proposal) {
	ps, known := l.restrictions.forQuorum(ps)
	if !known || l.fences.awaitsOwnTerm(ps) {
		l.n.queue.putBack(ps)
		return
	}
	now := time.Now()
	for _, p := range ps {
		p.stamp = l.term
		p.proposed.set(now)
	}
	kept, afterFence := l.fences.sift(ps)
	if len(kept) == 0 {
		return
	}
	id := l.self
	m := &raftpb.Message{Type: raftpb.MsgProp.Enum(), From: &id, Entries: asEntries(kept)}
	switch err := l.rn.Step(m); {
	case errors.Is(err, etcdraft.ErrProposalDropped):
		for _, p := range ps {
			p.stamp = 0
		}
		l.n.queue.putBack(ps) // too much uncommitted, or leadership is moving: later
	case err != nil:
		l.n.fail(err)
	case afterFence >= 0:
		l.handleReadies() // the library tells the indexes in no other way
		l.fences.note(afterFence)
	}
}

// asEntries are proposals as the library takes them.
func asEntries(ps []*proposal) []*raftpb.Entry {
	room, all := make([]raftpb.Entry, len(ps)), make([]*raftpb.Entry, len(ps))
	normal := raftpb.EntryNormal.Enum()
	for i, p := range ps {
		all[i] = &room[i]
		all[i].Type, all[i].Data = normal, p.data
	}
	return all
}

// proposeAgain queues proposals of earlier terms again, in their order, after an entry of a higher
// term has been applied: they cannot be carried out any more.
func (l *loop) proposeAgain(term uint64) {
	if term <= l.appliedTerm {
		return
	}
	l.appliedTerm = term
	if ps := l.n.waiters.stampedBefore(term); len(ps) > 0 {
		l.fired("proposed again")
		l.n.queue.putBack(ps)
	}
}

// takesProposals reports whether it is worth running the loop for the queued proposals. Otherwise
// the disk will run the loop when its write is done. Any goroutine may call it.
func (l *loop) takesProposals() bool { return !l.runner.awaitsDisk.Load() }

// congested reports whether more entries would take more memory than the log may have, now or at the
// next start. A leader then lets proposals wait. A follower drops appends, which its leader repeats.
// It is true only while work is under way that needs no further entry, so it ends by itself.
func (l *loop) congested() bool {
	s := l.n.snaps
	if s.busy.Load() && s.uncovered(l.applied-min(l.applied, s.begun.Load())) >= s.memory/2 {
		s.awaited.Store(true)
		return true
	}
	held := l.storage.bytes + l.toDisk.bytes
	return (l.toApplier.busy || l.toDisk.busy) && int64(held) > s.memory+s.memory/2
}

// endLate ends the proposals whose deadline has passed. Each tick calls it.
func (l *loop) endLate() {
	for _, p := range l.n.waiters.expire(time.Now()) {
		l.n.queue.drop(p)
		p.end(outcome{err: context.DeadlineExceeded})
	}
}
