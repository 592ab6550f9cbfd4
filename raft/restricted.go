package raft

import (
	"errors"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// Entries that etcd and earlier releases must not get.
//
// The levels in the log do not say what a member runs now: it may have come back with an older
// program. So a process that takes restricted entries says so in its heartbeats, its votes and the answers
// to both. This advert is in RejectHint, which no program reads in those messages.
//
// Such an entry goes only to a member whose advert is recent. One that answers without the advert gets a
// snapshot, once the others have committed the entry. A proposal for such a leader ends with
// errors.ErrUnsupported, and never enters the log.
//
// A leader logs such an entry only while a quorum that takes it is connected. If older programs become
// a quorum just afterwards, it can never commit that entry, nor any later one. It then keeps silent
// until they have elected one of their own, who replaces the entry.

// Restricting is a StateMachine with entries that etcd and earlier releases must not get. Any
// goroutine may call its method.
type Restricting interface{ Restricted(data []byte) bool }

const takesRestricted uint64 = 1

// restrictions knows which members take restricted entries.
type restrictions struct {
	*view
	handover *handover
	waiters  *waiters

	sm      Restricting // nil if there are none
	adverts map[uint64]advert
	stuck   uint64 // the last entry that was reported as not committed
}

// advert is what a member has shown last.
type advert struct {
	takes bool
	at    time.Time // not a tick, because a frozen process counts none
	term  uint64    // in which that process leads or campaigns; 0 if the message does not say so
	lost  bool      // a message has been lost since, so the process may have ended
}

func (r *restrictions) entry(e *raftpb.Entry) bool {
	return r.sm != nil && e.GetType() == raftpb.EntryNormal && r.sm.Restricted(e.GetData())
}

func (r *restrictions) proposal(p *proposal) bool { return r.sm != nil && r.sm.Restricted(p.data) }

func (r *restrictions) carriesAdvert(m *raftpb.Message) bool {
	switch m.GetType() {
	case raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp, raftpb.MsgPreVote, raftpb.MsgVote, raftpb.MsgVoteResp:
		return r.sm != nil
	}
	return false
}

// hear notes the advert of a message that has arrived.
func (r *restrictions) hear(m *raftpb.Message) {
	if !r.carriesAdvert(m) {
		return
	}
	shown := advert{takes: m.GetRejectHint() >= takesRestricted, at: r.cfg.env.now()}
	if m.GetType() == raftpb.MsgHeartbeat || m.GetType() == raftpb.MsgVote {
		shown.term = m.GetTerm()
	}
	r.adverts[m.GetFrom()] = shown
}

// lose is called when a member could not be reached.
func (r *restrictions) lose(id uint64) {
	if last, known := r.adverts[id]; known {
		last.lost = true
		r.adverts[id] = last
	}
}

// sendable returns the first entries, as far as a member may get them. older says that it is known
// not to take the next one.
func (r *restrictions) sendable(to uint64, entries []*raftpb.Entry) (_ []*raftpb.Entry, older bool) {
	last, known := r.adverts[to]
	recent := known && r.recent(last)
	if recent && last.takes {
		return entries, false
	}
	if i := slices.IndexFunc(entries, r.entry); i >= 0 {
		return entries[:i:i], recent
	}
	return entries, false
}

// recent reports whether the process that has shown an advert is still connected.
func (r *restrictions) recent(a advert) bool {
	return !a.lost && r.cfg.env.now().Sub(a.at) <= r.cfg.Election/2
}

// count returns how many connected voters take restricted entries, and how many do not.
func (r *restrictions) count() (current, older int) {
	for _, id := range r.conf.GetVoters() {
		switch last, known := r.adverts[id]; {
		case id == r.self:
			current++
		case !known || !r.recent(last):
		case last.takes:
			current++
		default:
			older++
		}
	}
	return current, older
}

// olderQuorum reports whether most voters are known to run older programs.
func (r *restrictions) olderQuorum() bool {
	_, older := r.count()
	return older > len(r.conf.GetVoters())/2
}

// restrict adds the advert to a message or shortens it, and reports whether it is still to be sent.
func (r *restrictions) restrict(m *raftpb.Message) (send bool) {
	all := m.GetEntries()
	if r.carriesAdvert(m) {
		m.RejectHint = new(takesRestricted)
	}
	if m.GetType() != raftpb.MsgApp {
		return true
	}
	entries, older := r.sendable(m.GetTo(), all)
	if len(entries) == len(all) {
		return true
	}
	m.Entries = entries
	r.fired("shortened append")
	r.lib.ReportUnreachable(m.GetTo()) // the library tries again after the next heartbeat
	switch withheld := all[len(m.Entries)].GetIndex(); {
	case !older || r.handover.keepsSilent():
	case withheld <= r.applied:
		if err := r.storage.dropThroughLast(r.entry, r.applied); err != nil {
			r.node.fail(err)
		}
	case withheld > r.lib.BasicStatus().GetCommit() && r.olderQuorum():
		r.fired("older quorum")
		r.handover.fallSilent()
		r.log.Warn("most members run an older program, and cannot commit a transaction: leaving the lead to them",
			zap.Uint64("entry", withheld))
	case withheld != r.stuck:
		r.stuck = withheld
		r.log.Warn("a member runs an older program, and cannot help to commit a transaction. "+
			"If writes time out, start the other members, or this version on that one",
			zap.String("member", FormatID(m.GetTo())), zap.Uint64("entry", withheld))
	}
	return len(m.Entries) > 0
}

// forLeader returns the proposals that the leader takes, and ends the others. known is false if they
// all have to wait for its advert. A term has one leading process, so that advert does not age.
func (r *restrictions) forLeader(ps []*proposal) (taken []*proposal, known bool) {
	last := r.adverts[r.leader]
	known = last.term == r.term
	if known && last.takes || !slices.ContainsFunc(ps, r.proposal) {
		return ps, true
	}
	if !known {
		return ps, false
	}
	r.fired("older leader")
	return r.refuseRestricted(ps), true
}

// forQuorum is forLeader at the leader. A restricted entry that cannot be committed would block all
// later ones, so it enters the log only while a quorum that takes it is connected. The proposals wait
// only while no quorum at all is connected, when none of them could be committed.
func (r *restrictions) forQuorum(ps []*proposal) (taken []*proposal, known bool) {
	voters := r.conf.GetVoters()
	current, older := r.count()
	if current > len(voters)/2 || !slices.ContainsFunc(ps, r.proposal) {
		return ps, true
	}
	r.fired("transaction without a quorum")
	if current+older <= len(voters)/2 {
		return ps, false
	}
	return r.refuseRestricted(ps), true
}

// refuseRestricted ends the restricted proposals, and returns the others.
func (r *restrictions) refuseRestricted(ps []*proposal) (taken []*proposal) {
	for _, p := range ps {
		if !r.proposal(p) {
			taken = append(taken, p)
		} else {
			r.waiters.refuse(p, errors.ErrUnsupported)
		}
	}
	return taken
}
