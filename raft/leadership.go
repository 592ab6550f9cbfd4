package raft

import (
	"context"
	"slices"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	"go.uber.org/zap"
)

// leadership is what this member knows as a leader.
type leadership struct {
	since         uint64 // the tick at which it began to lead
	ownTerm       bool   // it leads and has applied an entry of its term
	outOfTouch    bool   // it leads, and for one election timeout has not heard a quorum
	leaderSeen    uint64 // the tick of a leader's last append or heartbeat
	untilCampaign uint64 // ticks until a quarantined member campaigns again
}

// leaderChanged resets what depends on who leads.
func (l *loop) leaderChanged(s *etcdraft.SoftState) {
	if s.Lead != l.leader {
		l.n.log.Info("leader changed", zap.String("leader", FormatID(s.Lead)), zap.Uint64("term", l.term))
		l.n.cfg.Observer.LeaderChanged(s.Lead)
	}
	if s.RaftState == etcdraft.StateLeader && !l.leading {
		l.leadership.since = l.liveness.ticks
	}
	l.leader, l.leading = s.Lead, s.RaftState == etcdraft.StateLeader
	l.leadership.ownTerm = l.leadership.ownTerm && l.leading
	l.forwarding.received = map[uint64][]received{}
	clear(l.compat.campaigns)
	l.leadership.outOfTouch = l.leadership.outOfTouch && l.leading
	l.outbox.held, l.outbox.awaited, l.forwarding.othersStepped = nil, nil, false
	if l.follows() {
		l.handover = handover{}
	}
	if !l.leading {
		l.snapshots.endTransfers()
		l.undoEarly()
		l.selection = voterSelection{}
	}
	l.publishStatus()
}

// follows reports whether another member leads.
func (l *loop) follows() bool { return l.leader != 0 && !l.leading }

// lone reports whether this member is the only voter.
func (l *loop) lone() bool {
	v := l.conf.GetVoters()
	return len(v) == 1 && v[0] == l.n.meta.NodeID
}

// liveness is which members answer. Time is counted in ticks, one for each heartbeat interval.
type liveness struct {
	self    uint64
	timeout uint64            // an election timeout
	ticks   uint64            // since the start
	heard   map[uint64]uint64 // the tick of each member's last message
}

func newLiveness(self uint64, cfg Config) liveness {
	return liveness{self: self, timeout: uint64(cfg.Election / cfg.Heartbeat), heard: map[uint64]uint64{}}
}

// timeoutsSince returns how many whole election timeouts have passed since a tick.
func (v *liveness) timeoutsSince(tick uint64) uint64 { return (v.ticks - tick) / v.timeout }

// silent reports whether nothing was heard from a member for one election timeout.
func (v *liveness) silent(id uint64) bool {
	at, ever := v.heard[id]
	return id != v.self && (!ever || v.ticks-at > v.timeout)
}

// checkQuorum returns an UnsafeError if those that answer are too few.
func (v *liveness) checkQuorum(voters []uint64) error {
	var silent []uint64
	for _, id := range voters {
		if v.silent(id) {
			silent = append(silent, id)
		}
	}
	if len(voters)-len(silent) > len(voters)/2 {
		return nil
	}
	return &UnsafeError{Voters: len(voters), Silent: silent}
}

// Answering lists this member, and those that it has heard within one election timeout. Only a
// leader hears all.
func (n *Node) Answering(ctx context.Context) ([]uint64, error) {
	ids := make(chan []uint64, 1)
	if err := n.onLoop(ctx, func(l *loop) { ids <- l.answering() }); err != nil {
		return nil, err
	}
	return <-ids, nil
}

func (l *loop) answering() []uint64 {
	return slices.DeleteFunc(slices.Concat(l.conf.GetVoters(), l.conf.GetLearners()), l.liveness.silent)
}

// stayInTouch notes whether this leader has heard a quorum within one election timeout. A new
// leader gets that long to hear from everybody. Each tick calls it.
func (l *loop) stayInTouch() {
	l.leadership.outOfTouch = l.leading && l.liveness.ticks-l.leadership.since > l.liveness.timeout && l.liveness.checkQuorum(l.conf.GetVoters()) != nil
	if l.leadership.outOfTouch || l.leader == 0 {
		l.n.queue.sweep()
	}
}

// canTakeOver reports whether another member answers and can be handed the leadership.
func (l *loop) canTakeOver(id uint64) bool {
	return id != l.n.meta.NodeID && l.compat.takesOver(id) && !l.liveness.silent(id) && !l.n.cfg.Barred(id)
}

// somebodyElse reports whether there is a voter to hand the leadership to.
func (l *loop) somebodyElse() bool { return slices.ContainsFunc(l.conf.GetVoters(), l.canTakeOver) }

// startup is what the loop knows from its start until Ready.
type startup struct {
	replayTo  uint64     // commit index to reach before Ready
	campaign  bool       // a lone member has yet to campaign at once
	deadline  time.Time  // when it is no longer waited for a leader
	firstRead chan error // answered when what a leader has committed was applied here
	replayed  bool
	unfit     error // see failIfUnfit
	ready     bool
}

// replaying reports whether entries are still being applied that were committed when this member
// was started. Until then it votes and follows, but does not campaign.
func (l *loop) replaying() bool { return l.applied < l.startup.replayTo }

// campaignIfLone makes a lone member leader at once instead of after an election timeout. It waits
// for the replay, because the library does not campaign while a membership change is to be applied.
func (l *loop) campaignIfLone() {
	if !l.startup.campaign || l.replaying() || l.compat.switching {
		return
	}
	l.startup.campaign = false
	if !l.lone() {
		return
	}
	if err := l.rn.Campaign(); err != nil {
		l.n.log.Warn("cannot campaign at once", zap.Error(err))
	}
}

// checkReady closes Node.Replayed and Node.Ready when their time has come.
func (l *loop) checkReady() {
	if l.startup.ready || l.replaying() {
		return
	}
	if l.leadership.ownTerm || !l.lone() && l.caughtUp() || (!l.lone() || l.toDisk.noSpace != nil) && l.patienceEnds() {
		l.startup.ready = true
		close(l.n.ready)
	}
	if !l.startup.replayed && (l.startup.ready || !l.lone()) {
		l.startup.replayed = true
		close(l.n.replayed)
		l.failIfUnfit()
	}
}

// leaderPatience is how many election timeouts a member waits for a leader before it shows its own
// state. That may be older than what it has shown before it was stopped: its stored commit index
// may lag behind. An election by etcd 2.3's rules takes one or two timeouts. A lone member waits
// only if its disk is too full to store its own vote.
const leaderPatience = 3

// patienceEnds reports whether that time is over. A member that joins has no state to show.
func (l *loop) patienceEnds() bool {
	return l.applied > 0 && l.n.cfg.env.now().After(l.startup.deadline)
}

// caughtUp reports whether this member has applied everything that the leader had committed when it
// was first asked.
func (l *loop) caughtUp() bool {
	select {
	case err := <-l.startup.firstRead:
		return err == nil
	default:
		return false
	}
}
