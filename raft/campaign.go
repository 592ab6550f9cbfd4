package raft

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// When a member campaigns.
//
// A quarantined member has a sound log and a state that is not to be trusted. It votes and
// acknowledges entries, because the quorum may need it. So it may hold committed entries that no other
// living member has, and then nobody else can win. It therefore campaigns last. If it wins, it
// replicates its log and hands over: see handover.go.

// lastResortTimeouts is how many election timeouts a quarantined member leaves to the others.
const lastResortTimeouts = 3

// barred reports whether this member should not lead. A lone voter has nobody to mislead.
func (l *loop) barred() bool { return l.n.cfg.Barred(l.n.meta.NodeID) && !l.lone() }

// holdsBack reports whether this member starts no election, whatever its state is worth. It has just
// left the lead to the others, or its disk has yet to store the last term. etcd's election timer
// stands still during a sync too, so that a slow disk does not cancel its own campaign.
func (l *loop) holdsBack() bool {
	return l.keepsSilent() || l.toDisk.ballot.term < l.term || l.toDisk.stuck(&l.liveness)
}

// abstains reports whether this member takes no part in ordinary campaigns.
func (l *loop) abstains() bool { return l.barred() || l.holdsBack() }

// isLastResort reports whether this member is quarantined, and the others have had their time.
func (l *loop) isLastResort() bool {
	return l.liveness.timeoutsSince(l.leadership.leaderSeen) >= lastResortTimeouts && l.n.cfg.Quarantined()
}

// campaign begins an election, unless this member abstains.
func (l *loop) campaign() error {
	if l.abstains() {
		return nil
	}
	return l.rn.Campaign()
}

// campaignLast has a quarantined member campaign every one to two election timeouts. The library's
// timer would not do: a candidate that cannot win may reset it for ever. Each tick calls it.
func (l *loop) campaignLast() {
	if l.leading {
		l.leadership.leaderSeen = l.liveness.ticks
	}
	if !l.isLastResort() || l.holdsBack() || l.replaying() || l.compat.switching {
		return
	}
	if l.leadership.untilCampaign > 0 {
		l.leadership.untilCampaign--
		return
	}
	l.leadership.untilCampaign = l.liveness.timeout + l.n.cfg.env.random()%l.liveness.timeout
	l.fired("quarantined campaign")
	if err := l.rn.Campaign(); err != nil {
		l.n.log.Debug("cannot campaign", zap.Error(err))
	}
}

// showsLeader reports whether only a leader sends such a message.
func showsLeader(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgApp || m.GetType() == raftpb.MsgHeartbeat
}

// missLeader forgets a leader that has sent no append or heartbeat for an election timeout. Most
// members forget it by campaigning. The others would go on reporting it, and would ignore every
// candidate. Each tick calls it.
func (l *loop) missLeader() {
	if !l.follows() || l.liveness.ticks-l.leadership.leaderSeen <= l.liveness.timeout {
		return
	}
	if slices.Contains(l.conf.GetVoters(), l.n.meta.NodeID) && !l.abstains() {
		return
	}
	l.fired("forgotten leader")
	if err := l.rn.ForgetLeader(); err != nil {
		l.n.log.Debug("cannot forget the leader", zap.Error(err))
	}
}

// declinesLead reports whether m would make a leader of a member that should not be one.
func (l *loop) declinesLead(m *raftpb.Message) bool {
	switch m.GetType() {
	case raftpb.MsgTimeoutNow:
		return l.barred() || l.toDisk.noSpace != nil || l.toDisk.stuck(&l.liveness)
	case raftpb.MsgVoteResp, raftpb.MsgPreVoteResp: // it may have been barred in the middle of a campaign
		return l.barred() && !l.isLastResort()
	}
	return false
}
