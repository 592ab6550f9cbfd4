package raft

import (
	"context"
	"errors"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// propose passes the queued proposals to this member's log, or to the leader.
func (l *loop) propose() {
	switch {
	case l.leading:
		l.proposeAsLeader()
	case !l.knowsLeader():
		// The proposals wait for an election.
	case l.compat.stampedProposals(l.leader):
		l.forwarding.forward()
	default:
		l.forwarding.forwardToEtcd()
	}
}

// proposeAsLeader appends the queued proposals to the log, unless there is a reason to wait.
func (l *loop) proposeAsLeader() {
	switch {
	case l.leadership.outOfTouch:
		// Without a quorum, the entries could be applied long after their callers got an error.
	case l.handover.keepsSilent():
		// The other members are meant to elect a new leader, and an append would restart their timers.
	case l.compat.switching:
		// The library's node is about to be replaced by a node with other rules.
	case l.patientWithDisk():
		// The proposals that arrive during one write to the disk share the next write.
	case l.n.queue.empty():
		// There is nothing to append.
	case l.congested():
		// The log has to shrink first. This check and the next come last, because they ask for a wake-up.
	case l.gathers():
		// The machine is short of CPU time, so a larger batch answers everybody sooner.
	default:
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

// gathers reports whether the queued proposals wait for more.
func (l *loop) gathers() bool {
	unapplied := int(max(l.appended, l.applied) - l.applied)
	queued, bytes := l.n.queue.size()
	waits := l.groupCommit.waits(queued, bytes, unapplied, l.cfg.env.now())
	if waits {
		l.fired("group commit")
	}
	return waits
}

// takesProposals reports whether it is worth running the loop for the queued proposals. Otherwise
// the disk or the timer will run it. Any goroutine may call it.
func (l *loop) takesProposals() bool {
	return !l.runner.awaitsDisk.Load() && !l.groupCommit.lacks(l.n.queue.size())
}

// congested reports whether more entries would take more memory than the log may have, now or at the
// next start. A leader then lets proposals wait. A follower drops appends, which its leader repeats.
// It is true only while work is under way that needs no further entry, so it ends by itself.
func (l *loop) congested() bool { return l.awaitsSnapshot() || l.holdsTooMuch() }

// awaitsSnapshot reports whether the log has grown too much while a snapshot is being written.
// If so, the snapshot's writer will wake the loop when it is done.
func (l *loop) awaitsSnapshot() bool {
	s := l.n.snaps
	if !s.busy.Load() {
		return false
	}
	entries := l.applied - min(l.applied, s.appliedAtStart.Load())
	bytes := l.n.disk.written.Load() - s.logAtStart.Load()
	if bytes+int64(entries)*entryCost < s.memory/2 {
		return false
	}
	s.awaited.Store(true)
	return true
}

// holdsTooMuch reports whether the entries in memory exceed their limit, while the disk or the
// applier is still working on some of them.
func (l *loop) holdsTooMuch() bool {
	if !l.toApplier.busy && !l.toDisk.busy {
		return false
	}
	held, limit := l.storage.bytes+l.toDisk.bytes, l.n.snaps.memory
	return int64(held) > limit+limit/2
}

// endLate ends the proposals whose deadline has passed. Each tick calls it.
func (l *loop) endLate() {
	for _, p := range l.n.waiters.expire(time.Now()) {
		l.n.queue.drop(p)
		p.end(outcome{err: context.DeadlineExceeded})
	}
}
