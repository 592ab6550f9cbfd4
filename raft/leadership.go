package raft

import (
	"context"
	"slices"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
	"go.uber.org/zap"
)

// leadership is what this member knows as a leader.
type leadership struct {
	since      uint64 // the tick at which it began to lead
	ownTerm    bool   // it leads and has applied an entry of its term
	outOfTouch bool   // it leads, and for one election timeout has not heard a quorum
	nextOffer  uint64 // the tick at which the leadership may be offered again
	offers     uint64 // of the leadership because this member's disk is full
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

// missLeader forgets a leader that has been silent for an election timeout. A voter forgets it by
// campaigning; other members would go on reporting a dead leader. Each tick calls it.
func (l *loop) missLeader() {
	campaigns := slices.Contains(l.conf.GetVoters(), l.n.meta.NodeID) && !l.abstains()
	if !l.follows() || !l.liveness.silent(l.leader) || campaigns {
		return
	}
	if err := l.rn.ForgetLeader(); err != nil {
		l.n.log.Debug("cannot forget the leader", zap.Error(err))
	}
}

// HandOver gives the leadership to the voter with the longest log, if this member leads. It returns
// when another member leads, or when ctx ends. Call it before a planned stop: until there is a new
// leader, this member's vote may be needed.
func (n *Node) HandOver(ctx context.Context) error { return n.HandOverTo(ctx, 0) }

// HandOverTo is HandOver to one member, or to any if to is 0. It returns when that member, or any other, leads.
func (n *Node) HandOverTo(ctx context.Context, to uint64) error {
	leads := func(id uint64) bool { return n.Status().Leader == id }
	for led := false; leads(n.meta.NodeID) || led && leads(0); led = true {
		begun := make(chan bool, 1)
		if err := n.onLoop(ctx, func(l *loop) { begun <- l.transferTo(to) != 0 }); err != nil {
			return err
		}
		if !<-begun && leads(n.meta.NodeID) {
			return nil // there is nobody to hand it to
		}
		select {
		case <-time.After(5 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		case <-n.stop:
			return ErrStopped
		}
	}
	return nil
}

// transferTo is transfer to one member, or to any if id is 0.
func (l *loop) transferTo(id uint64) (successor uint64) {
	if id == 0 {
		return l.transfer(0)
	}
	if !l.leading || !l.canTakeOver(id) || !slices.Contains(l.conf.GetVoters(), id) {
		return 0
	}
	l.rn.TransferLeader(id)
	return id
}

// transfer begins to hand over to the voter with the longest log and returns its ID; 0 if no member
// can take over. The member that failed to take over before is the last choice.
func (l *loop) transfer(failed uint64) (successor uint64) {
	if !l.leading {
		return 0
	}
	if successor = l.successor(failed); successor == 0 {
		successor = l.successor(0)
	}
	if successor != 0 {
		l.rn.TransferLeader(successor)
	}
	return successor
}

// successor is the voter with the longest log among those that can take over, without one. The
// library's RecentActive would not do: it is cleared at each check of the quorum.
func (l *loop) successor(but uint64) uint64 {
	best, match := uint64(0), uint64(0)
	l.rn.WithProgress(func(id uint64, typ etcdraft.ProgressType, pr tracker.Progress) {
		if id != but && typ == etcdraft.ProgressTypePeer && l.canTakeOver(id) && pr.Match >= match {
			best, match = id, pr.Match
		}
	})
	return best
}

// canTakeOver reports whether another member answers and can be handed the leadership.
func (l *loop) canTakeOver(id uint64) bool {
	return id != l.n.meta.NodeID && l.compat.takesOver(id) && !l.liveness.silent(id) && !l.n.cfg.Barred(id)
}

// somebodyElse reports whether there is a voter to hand the leadership to.
func (l *loop) somebodyElse() bool { return slices.ContainsFunc(l.conf.GetVoters(), l.canTakeOver) }

// offerLeadership begins to hand over because this member is to be removed. An offer
// that comes to nothing is repeated after an election timeout.
func (l *loop) offerLeadership() {
	if l.liveness.ticks >= l.leadership.nextOffer && l.transfer(0) != 0 {
		l.leadership.nextOffer = l.liveness.ticks + l.liveness.timeout
	}
}

// leaveFullDisk offers the leadership to one member after another while this member's log cannot
// grow, so that writes go on. A member whose disk is full too ignores the offer, and the library
// ends it after an election timeout.
func (l *loop) leaveFullDisk() {
	lead := &l.leadership
	if l.toDisk.noSpace == nil || !l.leading || l.liveness.ticks < lead.nextOffer {
		return
	}
	var others []uint64
	l.rn.WithProgress(func(id uint64, typ etcdraft.ProgressType, _ tracker.Progress) {
		if typ == etcdraft.ProgressTypePeer && l.canTakeOver(id) {
			others = append(others, id)
		}
	})
	if len(others) == 0 {
		return
	}
	slices.Sort(others)
	l.rn.TransferLeader(others[lead.offers%uint64(len(others))])
	lead.offers++
	lead.nextOffer = l.liveness.ticks + l.liveness.timeout
}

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
