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
	f.suspect, f.term, f.until, f.campaigned = id, l.term, l.liveness.ticks+l.liveness.timeout, false
	f.campaignIn(l.upTo(earlyCampaign))
}

// suspects reports whether the suspicion lasts and no new leader is known.
func (l *loop) suspects() bool {
	return l.liveness.ticks < l.failover.until && (l.leader == 0 || l.term == l.failover.term)
}

// hearSuspect puts off the next campaign if m comes from the suspected leader. The first campaign
// is never put off, because a leader that ends under load always has messages on their way.
func (l *loop) hearSuspect(m *raftpb.Message) {
	if f := &l.failover; l.suspects() && f.campaigned && m.GetFrom() == f.suspect && m.GetTerm() == f.term {
		f.campaignIn(suspectSilence*l.n.cfg.Heartbeat + l.upTo(earlyCampaign))
	}
}

// campaignEarly campaigns, and plans the next campaign for when all answers should have come.
func (l *loop) campaignEarly() {
	if !l.suspects() || !l.compat.preVote() || l.replaying() {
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
	l.failover.campaignIn(l.n.cfg.Election/10 + l.upTo(l.n.cfg.Election/5))
}

// upTo is a random time below a limit.
func (l *loop) upTo(limit time.Duration) time.Duration {
	return time.Duration(l.n.cfg.env.random() % uint64(limit))
}
