package raft

import (
	"errors"
	"slices"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// Proposals across elections and lost messages.
//
// The library's own forwarding carries no term, so nobody could tell whether a
// proposal may still be carried out. Ours is stamped with the term that it was
// proposed in, and only the leader of that term takes it. Within the term a
// forwarded batch is sent again until it has been seen applied: batches are
// numbered, and the leader takes each number once and in order. Once an entry of
// a higher term has been applied here, a stamped proposal that was not applied
// never will be: it is proposed again in the new term, exactly as it was.
//
// A forwarded batch is a MsgProp whose Index is the batch's number in that term, whose Commit is
// the oldest number that the sender still waits for, and whose LogTerm is the sender's life: a
// number drawn when its process started, because it then begins to count anew. Its Term is the
// stamp less one: an etcd that leads that term, because it has taken a Pando's place, drops what
// seems to come from an earlier one, instead of appending it as often as it is sent.
//
// An etcd gets a stock MsgProp, without a stamp and once: nobody can tell whether it
// may still be carried out, so it is never proposed again.

// forwarding is the sender's side, the batches of one term that may be unknown to its
// leader, and what a leader knows of those that it gets.
type forwarding struct {
	process uint64
	term    uint64
	number  uint64 // of the last batch
	batches []batch
	oldest  uint64 // the batch that was waited for when they were sent again
	waited  int    // ticks since then
	pause   int    // ticks until they are again: more each time, while nothing is applied

	received      map[uint64][]received // what this leader has taken from each member
	othersStepped bool                  // there are proposals of others among what was stepped last
}

type batch struct {
	number    uint64
	proposals []*proposal
}

// received is the last batch that this leader has taken from one process of a member. Batches of an
// earlier process may come later than the first ones of the next.
type received struct{ process, number uint64 }

// maxProcesses bounds the processes of one member that a leader tells apart (a count).
const maxProcesses = 16

// receivedFrom is what this leader has taken from the sender of a forwarded batch.
func (f *forwarding) receivedFrom(m *raftpb.Message) *received {
	known := f.received[m.GetFrom()]
	for i := range known {
		if known[i].process == m.GetLogTerm() {
			return &known[i]
		}
	}
	if len(known) == maxProcesses {
		known = slices.Delete(known, 0, 1)
	}
	known = append(known, received{process: m.GetLogTerm()})
	f.received[m.GetFrom()] = known
	return &known[len(known)-1]
}

// propose steps the queued proposals if this member leads, and forwards them if another one does.
// They wait while there is no leader, and while this leader hears no quorum: they could still be
// carried out after their callers were told of an error.
func (l *loop) propose() {
	switch {
	case !l.leading && !l.knowsLeader():
	case !l.leading && l.compat.stampedProposals(l.leader):
		l.forward()
	case !l.leading:
		l.forwardToEtcd()
	case l.patientWithDisk() || l.leadership.outOfTouch || l.compat.switching || l.keepsSilent():
	case !l.n.queue.empty() && !l.congested() && !l.gathers():
		l.stepBatch(l.dropStale(l.n.queue.take()))
	}
}

// knowsLeader reports whether another member leads and this one knows whether that is a Pando. It
// is certain only once an entry of the leader's term has been applied: an etcd may have taken the
// place of a Pando, or the other way round. A Pando that is taken for an etcd would get batches
// twice.
func (l *loop) knowsLeader() bool { return l.leader != 0 && l.appliedTerm >= l.term && l.leaderStays() }

// leaderStays reports whether the leader is still a voter, as far as is known here. A leader that
// was removed leads for another moment, and gets no proposals any more.
func (l *loop) leaderStays() bool { return slices.Contains(l.conf.GetVoters(), l.leader) }

// stepBatch appends a batch to this leader's log.
func (l *loop) stepBatch(ps []*proposal) {
	ps, known := l.forQuorum(ps)
	if !known || l.awaitsOwnTerm(ps) {
		l.n.queue.putBack(ps)
		return
	}
	now := time.Now()
	for _, p := range ps {
		p.stamp = l.term
		p.proposed.set(now)
		l.forwarding.othersStepped = l.forwarding.othersStepped || p.leaderTerm != 0
	}
	kept, afterFence := l.sift(ps)
	if len(kept) == 0 {
		return
	}
	id := l.n.meta.NodeID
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
		l.noteFence(afterFence)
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

// dropStale leaves out what other members sent to the leader of another term, and what a fence has
// overtaken.
func (l *loop) dropStale(ps []*proposal) []*proposal {
	kept := ps[:0]
	for _, p := range ps {
		if (p.leaderTerm == 0 || p.leaderTerm == l.term && l.leading) && !l.refuseOvertaken(p) {
			kept = append(kept, p)
		}
	}
	return kept
}

// forward sends everything that is queued to the leader.
func (l *loop) forward() {
	f := &l.forwarding
	if f.term != l.term {
		f.term, f.number, f.batches, f.oldest, f.waited, f.pause = l.term, 0, nil, 0, 0, 1
	}
	for !l.n.queue.empty() {
		ps := l.dropStale(l.n.queue.take())
		if len(ps) == 0 {
			continue
		}
		now, checks := time.Now(), l.compat.levels[l.leader] >= levelFences
		for _, p := range ps {
			p.stamp, p.checked = l.term, checks && p.asOf != 0
			p.proposed.set(now)
		}
		f.number++
		b := batch{number: f.number, proposals: ps}
		f.batches = append(f.batches, b)
		l.sendBatch(b)
	}
}

func (l *loop) sendBatch(b batch) {
	var known bool
	if b.proposals, known = l.forLeader(b.proposals); !known {
		return // resend follows
	}
	id, to, term, process := l.n.meta.NodeID, l.leader, l.forwarding.term-1, l.forwarding.process
	oldest := l.forwarding.batches[0].number
	m := &raftpb.Message{
		Type: raftpb.MsgProp.Enum(), From: &id, To: &to,
		Term: &term, Index: &b.number, Commit: &oldest, LogTerm: &process,
		Entries: asEntries(b.proposals),
	}
	for i, p := range b.proposals {
		if p.checked {
			m.Entries[i].Index = &p.asOf
		}
	}
	l.outbox.add(m)
}

// resend forgets the batches that have been applied and sends the others again,
// without the proposals whose callers have left. Each tick calls it.
func (l *loop) resend() {
	f := &l.forwarding
	kept := f.batches[:0]
	for _, b := range f.batches {
		// An empty batch is still sent while others wait around it: numbers have no gaps.
		b.proposals = l.n.waiters.waiting(b.proposals)
		if len(b.proposals) > 0 || len(kept) > 0 {
			kept = append(kept, b)
		}
	}
	clear(f.batches[len(kept):])
	f.batches = kept
	if len(f.batches) == 0 || f.term != l.term || l.leading || l.leader == 0 {
		f.waited, f.pause = 0, 1
		return
	}
	if l.leaderStays() && !l.compat.stampedProposals(l.leader) { // it has taken none of them, and never will
		l.requeueForwarded()
		return
	}
	if oldest := f.batches[0].number; oldest != f.oldest {
		f.oldest, f.pause = oldest, 1
	}
	if f.waited++; f.waited < f.pause {
		return
	}
	// A leader that is slow has them perhaps, and must not choke on them.
	f.waited, f.pause = 0, min(2*f.pause, int(l.liveness.timeout+1)/2)
	for _, b := range f.batches {
		l.sendBatch(b)
	}
}

// receiveForwarded queues a batch of another member if this member leads in the batch's term and
// the batch is the next one of its sender. Everything else is dropped, and the sender sends it
// again.
func (l *loop) receiveForwarded(m *raftpb.Message) {
	if m.GetTerm() == 0 {
		l.receiveFromEtcd(m)
		return
	}
	if !l.leading || l.leadership.outOfTouch || m.GetTerm() != l.term-1 {
		return
	}
	last := l.forwarding.receivedFrom(m)
	// Nobody waits for what is older than that: it was applied, or was lost and is given up.
	next := max(last.number+1, m.GetCommit())
	if m.GetIndex() != next {
		return
	}
	if l.n.queue.putAll(l.proposalsIn(m)) != nil {
		return
	}
	last.number = next
}

// proposeAgain queues proposals of earlier terms again, in their order, after an entry of a higher
// term has been applied: they cannot be carried out any more.
func (l *loop) proposeAgain(term uint64) {
	if term <= l.appliedTerm {
		return
	}
	l.appliedTerm = term
	if ps := l.n.waiters.stampedBefore(term); len(ps) > 0 {
		l.n.queue.putBack(ps)
	}
}

// proposalsIn are the proposals of a message, for the leader of this term.
func (l *loop) proposalsIn(m *raftpb.Message) []*proposal {
	ps := make([]*proposal, 0, len(m.GetEntries()))
	for _, e := range m.GetEntries() {
		if e.GetType() == raftpb.EntryNormal && len(e.GetData()) > 0 {
			ps = append(ps, &proposal{data: e.GetData(), asOf: e.GetIndex(), leaderTerm: l.term})
		}
	}
	return ps
}
