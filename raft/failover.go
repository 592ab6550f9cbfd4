package raft

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// A follower whose connection to the leader breaks suspects that the leader's process has ended. It
// campaigns without waiting for the election timeout. If the leader is alive, the others hear it and
// refuse their pre-votes.
//
// One campaign may not be enough. Two members that campaign together split the votes. And messages
// have connections of their own, so a dead leader's last one can arrive after the campaign began,
// which makes the library follow that leader again. So the suspicion lasts for an election timeout.

const (
	// earlyCampaign is the longest time that a follower waits before its first campaign. It waits
	// for a random part of it.
	earlyCampaign = 50 * time.Millisecond
	// suspectSilence is how long a suspected leader may be silent, in heartbeat intervals.
	suspectSilence = 2
)

// failover is what a follower knows of a leader whose connection broke.
type failover struct {
	suspect    uint64 // that leader
	term       uint64 // in which it led
	failed     uint64 // the last term of which no leader is expected
	until      uint64 // the tick at which the suspicion ends
	campaigned bool   // since the connection broke

	campaignIn func(time.Duration) bool // calls campaignEarly after that time; the last call counts
}

// connectionLost plans an early campaign if the connection was that to the leader.
func (l *loop) connectionLost(id uint64) {
	if id != l.leader || l.leading || !l.compat.preVote() || !slices.Contains(l.conf.GetVoters(), l.n.meta.NodeID) {
		return
	}
	f := &l.failover
	f.suspect, f.term, f.failed = id, l.term, l.term
	f.until, f.campaigned = l.liveness.ticks+l.liveness.timeout, false
	f.campaignIn(l.upTo(earlyCampaign))
}

// suspects reports whether the suspicion lasts and no new leader is known.
func (l *loop) suspects() bool {
	return l.liveness.ticks < l.failover.until && (l.leader == 0 || l.term == l.failover.term)
}

// followElection notes what a message says about the election and the suspected leader.
func (l *loop) followElection(m *raftpb.Message) {
	if !l.suspects() {
		return
	}
	f := &l.failover
	f.failed = max(f.failed, failedTerm(m))
	// The first campaign is not put off: a leader that ends under load has messages on their way.
	if f.campaigned && m.GetFrom() == f.suspect && m.GetTerm() == f.term {
		f.campaignIn(suspectSilence*l.n.cfg.Heartbeat + l.upTo(earlyCampaign))
	}
}

// failedTerm returns the term in which the sender of m refused its vote or gave up waiting for a
// leader; 0 if m says neither.
func failedTerm(m *raftpb.Message) uint64 {
	switch {
	case m.GetType() == raftpb.MsgVoteResp && m.GetReject():
		return m.GetTerm()
	case m.GetType() == raftpb.MsgPreVote && m.GetTerm() > 0:
		return m.GetTerm() - 1
	}
	return 0
}

// awaitsVotes reports whether this member has voted in an election that may still succeed. Votes
// wait for disks, so they can take long, and another campaign would throw them away.
func (l *loop) awaitsVotes() bool {
	s := l.rn.BasicStatus()
	return s.GetTerm() > l.failover.failed && s.GetVote() != 0
}

// campaignEarly campaigns, unless there is a new leader or one is being elected. It plans its
// next call for a time that differs from member to member.
func (l *loop) campaignEarly() {
	if !l.suspects() || !l.compat.preVote() || l.replaying() {
		return
	}
	l.failover.campaignIn(l.n.cfg.Election/10 + l.upTo(l.n.cfg.Election/5))
	if l.awaitsVotes() {
		return
	}
	if err := l.rn.ForgetLeader(); err != nil {
		l.n.log.Debug("the leader is not forgotten", zap.Error(err))
		return
	}
	if err := l.rn.Campaign(); err != nil {
		l.n.log.Debug("cannot campaign early", zap.Error(err))
	}
	l.failover.campaigned = true
}

// upTo is a random time below a limit.
func (l *loop) upTo(limit time.Duration) time.Duration {
	return time.Duration(l.n.cfg.env.random() % uint64(limit))
}
