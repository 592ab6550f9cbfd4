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
	*view
	election *election

	doubts    bool   // until that leader proves to be alive
	ledIn     uint64 // the term of that leader
	since     uint64 // the tick of the break
	failed    uint64 // the last term of which no leader is expected
	campaigns int    // since the break

	timer timer // calls campaignEarly
}

// doubt plans an early campaign if the connection was that to the leader.
func (f *failover) doubt(id uint64) {
	if id != f.leader || f.leading || !f.compat.preVote() || !slices.Contains(f.conf.GetVoters(), f.self) {
		return
	}
	f.doubts, f.since, f.campaigns = true, f.liveness.ticks, 0
	f.ledIn, f.failed = f.term, f.term
	f.timer.Reset(f.upTo(earlyCampaign))
}

// failingOver reports whether the leader is in doubt and no new one is known. After an election
// timeout the library's own elections take over.
func (f *failover) failingOver() bool {
	return f.doubts && f.liveness.ticks-f.since < f.liveness.timeout && (f.leader == 0 || f.term == f.ledIn)
}

// hear notes what a message says about the election and the doubted leader.
func (f *failover) hear(m *raftpb.Message) {
	if !f.failingOver() {
		return
	}
	f.failed = max(f.failed, failedTerm(m))
	if !showsLeader(m) || m.GetTerm() != f.ledIn || f.term != f.ledIn {
		return
	}
	switch {
	case f.liveness.ticks-f.since > lastWords:
		f.doubts = false
	case f.campaigns > 0: // the first campaign is never put off
		f.timer.Reset(lastWords*f.cfg.Heartbeat + f.upTo(earlyCampaign))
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
func (f *failover) awaitsVotes() bool {
	s := f.lib.BasicStatus()
	return s.GetTerm() > f.failed && s.GetVote() != 0
}

// campaignEarly campaigns, unless there is a new leader or one is being elected. It plans its
// next call for a time that differs from member to member.
func (f *failover) campaignEarly() {
	if !f.failingOver() || f.campaigns == earlyCampaigns || !f.compat.preVote() || f.replaying() {
		return
	}
	f.timer.Reset(f.cfg.Election/10 + f.upTo(f.cfg.Election/5))
	if f.awaitsVotes() {
		return
	}
	if err := f.lib.ForgetLeader(); err != nil {
		f.log.Debug("cannot forget the leader", zap.Error(err))
		return
	}
	if err := f.election.campaign(); err != nil {
		f.log.Debug("cannot campaign early", zap.Error(err))
	}
	f.fired("early campaign")
	f.campaigns++
}

// upTo is a random time below a limit.
func (f *failover) upTo(limit time.Duration) time.Duration {
	return time.Duration(f.cfg.env.random() % uint64(limit))
}
