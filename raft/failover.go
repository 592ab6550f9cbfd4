package raft

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// A follower whose connection to the leader breaks doubts that the leader's process lives. It
// campaigns without waiting for the election timeout. A living leader stays if a majority still
// follows it, because they refuse their pre-votes.
//
// One campaign may not be enough. Two members that campaign together split the votes. And a dead
// leader's last message can reach the loop after the campaign began, which makes the library follow
// that leader again.

const (
	// earlyCampaign is the longest time that a follower waits before its first campaign. It waits
	// for a random part of it.
	earlyCampaign = 50 * time.Millisecond
	// earlyCampaigns bounds the campaigns for one broken connection (a count). On a long link more
	// of them only put off the ordinary election.
	earlyCampaigns = 4
	// lastWords is how many ticks after the break a message may still be that of a dead leader. A
	// living leader sends its next message within that time.
	lastWords = 2
)

// failover is what a follower knows since the connection to its leader broke.
type failover struct {
	doubts    bool   // until that leader proves to be alive
	term      uint64 // in which it led
	since     uint64 // the tick of the break
	failed    uint64 // the last term of which no leader is expected
	campaigns int    // since the break

	timer timer // calls campaignEarly
}

// connectionLost plans an early campaign if the connection was that to the leader.
func (l *loop) connectionLost(id uint64) {
	l.restrictions.lose(id)
	delete(l.snapshots.failures, id)
	if id != l.leader || l.leading || !l.compat.preVote() || !slices.Contains(l.conf.GetVoters(), l.n.meta.NodeID) {
		return
	}
	l.failover = failover{doubts: true, term: l.term, since: l.liveness.ticks, failed: l.term, timer: l.failover.timer}
	l.failover.timer.Reset(l.upTo(earlyCampaign))
}

// failingOver reports whether the leader is in doubt and no new one is known. After an election
// timeout the library's own elections take over.
func (l *loop) failingOver() bool {
	f := &l.failover
	return f.doubts && l.liveness.ticks-f.since < l.liveness.timeout && (l.leader == 0 || l.term == f.term)
}

// followElection notes what a message says about the election and the doubted leader.
func (l *loop) followElection(m *raftpb.Message) {
	if !l.failingOver() {
		return
	}
	f := &l.failover
	f.failed = max(f.failed, failedTerm(m))
	if !showsLeader(m) || m.GetTerm() != f.term || l.term != f.term {
		return
	}
	switch {
	case l.liveness.ticks-f.since > lastWords:
		f.doubts = false
	case f.campaigns > 0: // the first campaign is never put off
		f.timer.Reset(lastWords*l.n.cfg.Heartbeat + l.upTo(earlyCampaign))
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
	if !l.failingOver() || l.failover.campaigns == earlyCampaigns || !l.compat.preVote() || l.replaying() {
		return
	}
	l.failover.timer.Reset(l.n.cfg.Election/10 + l.upTo(l.n.cfg.Election/5))
	if l.awaitsVotes() {
		return
	}
	if err := l.rn.ForgetLeader(); err != nil {
		l.n.log.Debug("cannot forget the leader", zap.Error(err))
		return
	}
	if err := l.campaign(); err != nil {
		l.n.log.Debug("cannot campaign early", zap.Error(err))
	}
	l.failover.campaigns++
}

// upTo is a random time below a limit.
func (l *loop) upTo(limit time.Duration) time.Duration {
	return time.Duration(l.n.cfg.env.random() % uint64(limit))
}
