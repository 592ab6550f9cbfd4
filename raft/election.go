package raft

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// A quarantined member has a sound log and a state that is not to be trusted. It votes and
// acknowledges entries, because the quorum may need it. So it may hold committed entries that no other
// living member has, and then nobody else can win. It therefore campaigns last. If it wins, it
// replicates its log and hands over: see handover.go.

// lastResortTimeouts is how many election timeouts a quarantined member leaves to the others.
const lastResortTimeouts = 3

// election decides when this member campaigns, and which messages of an election it ignores.
type election struct {
	*view
	handover *handover

	leaderSeen    uint64 // the tick of a leader's last append or heartbeat
	untilCampaign uint64 // ticks until a quarantined member campaigns again

	vainRequests  map[uint64]uint64 // by member: the term of its last request for a vote in spite of a leader
	etcdSuspected uint64            // until this tick a member is taken for an etcd
}

// hear is called for each message from another member.
func (e *election) hear(m *raftpb.Message) {
	if showsLeader(m) && m.GetTerm() >= e.term {
		e.leaderSeen = e.liveness.ticks
	}
	e.noteCandidate(m)
}

func (e *election) leaderChanged() { clear(e.vainRequests) }

// barred reports whether this member should not lead. A lone voter in quarantine has nobody to mislead.
func (e *election) barred() bool {
	return e.doubtsOwnLog() || (e.cfg.Roster.Barred(e.self) && !e.lone())
}

func (e *election) opposes(candidate, lastTerm uint64) bool {
	return e.cfg.Opposes != nil && e.cfg.Opposes(candidate, lastTerm)
}

// opposesCandidate reports whether m asks for a vote that this member has no grounds to give.
func (e *election) opposesCandidate(m *raftpb.Message) bool {
	return asksForVote(m) && e.opposes(m.GetFrom(), m.GetLogTerm())
}

// doubtsOwnLog reports whether this member opposes its own election. That also holds if its log names no
// other voter, because the log may be only the beginning of a cluster that grew. But a lone voter
// that has elected itself before has written that log itself.
func (e *election) doubtsOwnLog() bool {
	if e.lone() && e.toDisk.ballot.vote == e.self {
		return false
	}
	return e.opposes(e.self, e.storage.end().term)
}

// leadsAlone reports whether this member becomes the leader without any other member.
func (e *election) leadsAlone() bool { return e.lone() && !e.doubtsOwnLog() }

// onlyQuarantined reports whether this member is barred because of its state, and has a sound log.
func (e *election) onlyQuarantined() bool { return e.cfg.Roster.Quarantined() && !e.doubtsOwnLog() }

// holdsBack reports whether this member starts no election, whatever its state is worth. It has just
// left the lead to the others, or its disk has yet to store the last term. etcd's election timer
// stands still during a sync too, so that a slow disk does not cancel its own campaign.
func (e *election) holdsBack() bool {
	return e.handover.keepsSilent() || e.toDisk.ballot.term < e.term || e.toDisk.stuck(&e.liveness)
}

// abstains reports whether this member takes no part in ordinary campaigns.
func (e *election) abstains() bool { return e.barred() || e.holdsBack() }

// isLastResort reports whether this member is quarantined, and the others have had their time.
func (e *election) isLastResort() bool {
	return e.liveness.timeoutsSince(e.leaderSeen) >= lastResortTimeouts && e.onlyQuarantined()
}

// campaign begins an election, unless this member abstains.
func (e *election) campaign() error {
	if e.abstains() {
		return nil
	}
	return e.lib.Campaign()
}

// campaignLast has a quarantined member campaign every one to two election timeouts. The library's
// timer would not do: a candidate that cannot win may reset it for ever. Each tick calls it.
func (e *election) campaignLast() {
	if e.leading {
		e.leaderSeen = e.liveness.ticks
	}
	if !e.isLastResort() || e.holdsBack() || e.replaying() || e.compat.switching {
		return
	}
	if e.untilCampaign > 0 {
		e.untilCampaign--
		return
	}
	e.untilCampaign = e.liveness.timeout + e.cfg.env.random()%e.liveness.timeout
	e.fired("quarantined campaign")
	if err := e.lib.Campaign(); err != nil {
		e.log.Debug("cannot campaign", zap.Error(err))
	}
}

// showsLeader reports whether only a leader sends such a message.
func showsLeader(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgApp || m.GetType() == raftpb.MsgHeartbeat
}

func asksForVote(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgVote || m.GetType() == raftpb.MsgPreVote
}

// missLeader forgets a leader that has sent no append or heartbeat for an election timeout. Most
// members forget it by campaigning. The others would go on reporting it, and would ignore every
// candidate. Each tick calls it.
func (e *election) missLeader() {
	if !e.follows() || e.liveness.ticks-e.leaderSeen <= e.liveness.timeout {
		return
	}
	if slices.Contains(e.conf.GetVoters(), e.self) && !e.abstains() {
		return
	}
	e.fired("forgotten leader")
	if err := e.lib.ForgetLeader(); err != nil {
		e.log.Debug("cannot forget the leader", zap.Error(err))
	}
}

// declinesLead reports whether m would make a leader of a member that should not be one.
func (e *election) declinesLead(m *raftpb.Message) bool {
	switch m.GetType() {
	case raftpb.MsgTimeoutNow:
		return e.barred() || e.toDisk.noSpace != nil || e.toDisk.stuck(&e.liveness)
	case raftpb.MsgVoteResp, raftpb.MsgPreVoteResp: // it may have been barred in the middle of a campaign
		return e.barred() && !e.isLastResort()
	}
	return false
}

// ignoresCandidate reports whether m asks for a vote that a RawNode with fullRules would ignore while it
// leads. A candidate that was handed the leadership says so in the context.
func (e *election) ignoresCandidate(m *raftpb.Message) bool {
	return asksForVote(m) && e.leading && e.compat.built < e.compat.inForce && m.GetTerm() > e.term && len(m.GetContext()) == 0
}

// noteCandidate detects an etcd that has taken the place of a Pando before its log says so. Under
// fullRules it would be cut off for ever: its requests for a vote are ignored, and it ignores the
// leader's lower term. A Pando asks for votes only after it has won the pre-vote, so a member that
// asks twice in vain is an etcd.
func (e *election) noteCandidate(m *raftpb.Message) {
	c := &e.compat
	inVain := m.GetType() == raftpb.MsgVote && e.leader != 0 && m.GetTerm() > e.term && len(m.GetContext()) == 0
	if !inVain || !c.preVote() || c.etcd3 {
		return
	}
	before := e.vainRequests[m.GetFrom()]
	e.vainRequests[m.GetFrom()] = m.GetTerm()
	if before != 0 && before != m.GetTerm() {
		clear(e.vainRequests)
		e.fired("suspected etcd")
		e.etcdSuspected = e.liveness.ticks + 10*e.liveness.timeout
		e.log.Warn("a member has asked for votes twice, although there is a leader: its campaign is accepted",
			zap.String("member", FormatID(m.GetFrom())))
	}
}

// aheadOfLeader reports whether the leader has to be told of a higher term, so that there is an election. A
// blank member may have voted or campaigned in that term before it met the leader. It ignores the leader then,
// and cannot campaign. With pre-vote the library tells the leader itself.
func (e *election) aheadOfLeader(m *raftpb.Message) bool {
	if e.compat.preVote() || !showsLeader(m) || m.GetTerm() >= e.term {
		return false
	}
	return len(e.conf.GetVoters()) == 0 || (e.barred() && !e.onlyQuarantined())
}
