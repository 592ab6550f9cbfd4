package raft

import (
	"slices"
	"time"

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
	*view
	outbox       *outbox
	restrictions *restrictions
	fences       *fences
	queue        *queue
	waiters      *waiters

	process uint64
	stamp   uint64 // the term of the batches
	number  uint64 // of the last batch
	batches []batch
	oldest  uint64 // the batch that was waited for when they were sent again
	waited  int    // ticks since then
	pause   int    // ticks until they are again: more each time, while nothing is applied

	received map[uint64][]received // what this leader has taken from each member
}

func (f *forwarding) leaderChanged() { f.received = map[uint64][]received{} }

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

// dropStale leaves out what other members sent to the leader of another term, and what a fence has
// overtaken.
func (f *forwarding) dropStale(ps []*proposal) []*proposal {
	kept := ps[:0]
	for _, p := range ps {
		if (p.leaderTerm == 0 || p.leaderTerm == f.term && f.leading) && !f.fences.refuseOvertaken(p) {
			kept = append(kept, p)
		}
	}
	return kept
}

// forward sends everything that is queued to the leader.
func (f *forwarding) forward() {
	if f.stamp != f.term {
		f.stamp, f.number, f.batches, f.oldest, f.waited, f.pause = f.term, 0, nil, 0, 0, 1
	}
	for !f.queue.empty() {
		ps := f.dropStale(f.queue.take())
		if len(ps) == 0 {
			continue
		}
		now, checks := time.Now(), f.compat.levels[f.leader] >= levelChecked
		for _, p := range ps {
			p.stamp, p.checked = f.term, checks && p.asOf != 0
			p.proposed.set(now)
		}
		f.number++
		b := batch{number: f.number, proposals: ps}
		f.batches = append(f.batches, b)
		f.sendBatch(b)
	}
}

func (f *forwarding) sendBatch(b batch) {
	var known bool
	b.proposals, known = f.restrictions.forLeader(b.proposals)
	if !known {
		return // resend follows
	}
	id, to, term, process := f.self, f.leader, f.stamp-1, f.process
	oldest := f.batches[0].number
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
	f.outbox.add(m)
}

// resend forgets the batches that have been applied and sends the others again,
// without the proposals whose callers have left. Each tick calls it.
func (f *forwarding) resend() {
	kept := f.batches[:0]
	for _, b := range f.batches {
		// An empty batch is still sent while others wait around it: numbers have no gaps.
		b.proposals = f.waiters.waiting(b.proposals)
		if len(b.proposals) > 0 || len(kept) > 0 {
			kept = append(kept, b)
		}
	}
	clear(f.batches[len(kept):])
	f.batches = kept
	if len(f.batches) == 0 || f.stamp != f.term || f.leading || f.leader == 0 {
		f.waited, f.pause = 0, 1
		return
	}
	if !f.compat.stampedProposals(f.leader) {
		// The leader may have taken them while it was known as a Pando, so they are not sent anew
		// without a stamp either.
		f.batches = nil
		return
	}
	if oldest := f.batches[0].number; oldest != f.oldest {
		f.oldest, f.pause = oldest, 1
	}
	f.waited++
	if f.waited < f.pause {
		return
	}
	f.fired("repeated batch")
	// A leader that is slow has them perhaps, and must not choke on them.
	f.waited, f.pause = 0, min(2*f.pause, int(f.liveness.timeout+1)/2)
	for _, b := range f.batches {
		f.sendBatch(b)
	}
}

// receive queues a batch of another member if this member leads in the batch's term and
// the batch is the next one of its sender. Everything else is dropped, and the sender sends it
// again.
func (f *forwarding) receive(m *raftpb.Message) {
	if m.GetTerm() == 0 {
		f.receiveFromEtcd(m)
		return
	}
	if !f.leading || f.leadership.outOfTouch || m.GetTerm() != f.term-1 {
		return
	}
	last := f.receivedFrom(m)
	// Nobody waits for what is older than that: it was applied, or was lost and is given up.
	next := max(last.number+1, m.GetCommit())
	if m.GetIndex() != next {
		return
	}
	if f.queue.putAll(f.proposalsIn(m)) != nil {
		return
	}
	last.number = next
}

// proposalsIn are the proposals of a message, for the leader of this term.
func (f *forwarding) proposalsIn(m *raftpb.Message) []*proposal {
	ps := make([]*proposal, 0, len(m.GetEntries()))
	for _, e := range m.GetEntries() {
		if e.GetType() == raftpb.EntryNormal && len(e.GetData()) > 0 {
			ps = append(ps, &proposal{data: e.GetData(), asOf: e.GetIndex(), leaderTerm: f.term})
		}
	}
	return ps
}

// forwardToEtcd sends the queued proposals to an etcd that leads, once.
func (f *forwarding) forwardToEtcd() {
	for !f.queue.empty() {
		ps, known := f.restrictions.forLeader(f.dropStale(f.queue.take()))
		if !known {
			f.queue.putBack(ps)
			return
		}
		if len(ps) == 0 {
			continue
		}
		for _, p := range ps {
			p.stamp, p.unknown = f.term, true
		}
		f.outbox.sendStock(asEntries(ps))
	}
}

// receiveFromEtcd queues the proposals of an etcd. If this member does not lead, it passes them on
// to the leader.
func (f *forwarding) receiveFromEtcd(m *raftpb.Message) {
	if !f.leading {
		entries, _ := f.restrictions.sendable(f.leader, m.GetEntries())
		if f.leader != 0 && f.leader != m.GetFrom() && len(entries) > 0 {
			f.outbox.sendStock(entries)
		}
		return
	}
	if err := f.queue.putAll(f.proposalsIn(m)); err != nil {
		f.log.Debug("proposals from an etcd member are dropped: its clients will time out")
	}
}
