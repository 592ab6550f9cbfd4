package raft

import (
	"errors"
	"slices"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"go.uber.org/zap"

	"pando/internal/host/wait"
)

// change is a change of the membership whose outcome somebody waits for. It is sent once, to a
// channel with room for it, by the loop.
type change struct {
	entry *raftpb.ConfChange // for the log; it gets its ID when it is proposed, but one from an etcd has it already
	gone  <-chan struct{}    // closed when the caller has left; nil if there is none
	done  chan error

	asOf  uint64 // its condition, 0 if it has none: see fences.go
	term  uint64 // in which it was proposed
	index uint64 // at which it was applied, 0 before
	err   error  // its outcome, once it was applied

	queued uint64 // the tick at which the loop got it

	standby     bool // it adds a learner, and never a voter in its place
	ifSilent    bool // it removes a member only if that does not answer
	bySelection bool // see selection.go
	// promotesAsEtcd3: it is a promotion, although it has a context.
	promotesAsEtcd3 bool
	forwarded       bool // to an etcd that leads: what becomes of it shows in the log, or never
}

func newChange(entry *raftpb.ConfChange, gone <-chan struct{}) *change {
	return &change{entry: entry, gone: gone, done: make(chan error, 1)}
}

// confChange is a change for the log.
func confChange(kind raftpb.ConfChangeType, id uint64, member []byte) *raftpb.ConfChange {
	return &raftpb.ConfChange{Type: &kind, NodeId: &id, Context: member}
}

func (c *change) kind() raftpb.ConfChangeType { return c.entry.GetType() }

func (c *change) member() uint64 { return c.entry.GetNodeId() }

// isPromotion reports whether the change is meant to make a voter of a learner.
func (c *change) isPromotion() bool { return c.kind() == AddVoter && len(c.entry.GetContext()) == 0 }

// isDemotion reports whether the change is meant to make a learner of a voter.
func (c *change) isDemotion() bool { return c.kind() == AddLearner && len(c.entry.GetContext()) == 0 }

// abandoned reports whether nobody waits for the outcome any more.
func (c *change) abandoned() bool { return wait.Closed(c.gone) }

// maxChanges bounds the membership changes in the queue.
const maxChanges = 64

// promoteLag is how many entries a learner may be behind to be taken for caught up.
const promoteLag = 512

// membership is what the loop knows of membership changes.
type membership struct {
	waiting []*change
	current *change // in the log, and not yet known to be applied and published, or lost
	logged  uint64  // index of the last membership change that was written, or a later one
	applied uint64  // index of the last applied membership change
	durable uint64  // up to this index the commit index is durable
	syncing uint64  // or is being made so
	removed uint64  // index at which this member was removed
	leave   uint64  // the tick at which it stops; 0 before that is published

	lastRemoved *raftpb.ConfChange // the removal of the only voter, until another is added
}

// noteLogged keeps the index of the last membership change among entries that are to be written.
func (m *membership) noteLogged(entries []*raftpb.Entry) {
	for _, e := range entries {
		if e.GetType() != raftpb.EntryNormal {
			m.logged = e.GetIndex()
		}
	}
}

// needsSync reports whether a membership change was applied whose commit index may not be durable.
// It is synced before the change is answered: after a restart without it, a member would still
// count one that was removed, and might never find a quorum.
func (m *membership) needsSync() bool { return m.applied > m.durable }

// queueChange takes a change from a caller.
func (l *loop) queueChange(c *change) {
	l.membership.waiting = slices.DeleteFunc(l.membership.waiting, (*change).abandoned)
	if len(l.membership.waiting) >= maxChanges {
		c.done <- ErrTooManyRequests
		return
	}
	c.queued = l.liveness.ticks
	l.membership.waiting = append(l.membership.waiting, c)
}

// advanceChanges moves on with the queued changes as far as possible. It is called after each event.
func (l *loop) advanceChanges() {
	m := &l.membership
	l.settleChange()
	switch {
	case len(m.waiting) == 0 && !l.selection.due || m.current != nil:
	case !l.leading:
		l.redirectChanges()
	case l.compat.switching:
	case l.leadership.ownTerm && l.applied >= m.applied: // else the library would refuse it
		l.selectVoters() // first, so that no crowd of joiners keeps the number of voters even
		for len(m.waiting) > 0 && m.current == nil && l.tryChange(m.waiting[0]) {
			m.waiting = slices.Delete(m.waiting, 0, 1)
		}
	}
}

// settleChange answers the change under way if its outcome is known. If an entry of a later term
// shows that it is lost, it is queued again.
func (l *loop) settleChange() {
	m := &l.membership
	switch c := m.current; {
	case c == nil:
	case c.forwarded && c.abandoned():
		m.current = nil
	case c.index > 0 && l.applied >= c.index && m.durable >= c.index:
		m.current = nil
		l.selection.due = l.leading && l.selectsVoters()
		c.done <- c.err
	case c.index == 0 && l.appliedTerm > c.term && !c.forwarded:
		m.current = nil
		if !c.bySelection {
			m.waiting = slices.Insert(m.waiting, 0, c)
		}
	}
}

// redirectChanges tells callers which member leads, or passes their changes on if that is an etcd.
func (l *loop) redirectChanges() {
	m := &l.membership
	if !l.knowsLeader() {
		return
	}
	if !l.compat.parallelChanges(l.leader) {
		for len(m.waiting) > 0 && m.current == nil {
			c := m.waiting[0]
			m.waiting = slices.Delete(m.waiting, 0, 1)
			if (c.gone != nil || l.compat.etcd3) && !c.abandoned() {
				l.forwardChange(c)
			}
		}
		return
	}
	for _, c := range l.membership.waiting {
		c.done <- &NotLeaderError{Leader: l.leader}
	}
	l.membership.waiting = nil
}

// tryChange proposes or refuses a change. It returns false if the change has to wait.
func (l *loop) tryChange(c *change) bool {
	if c.abandoned() {
		return true
	}
	if overtaken(c.asOf, l.lastFence()) {
		c.done <- ErrOvertaken
		return true
	}
	if err := l.checkLearner(c); err != nil {
		c.done <- err
		return true
	}
	if c.ifSilent && l.answersSince(c.member(), c.queued) {
		c.done <- ErrMemberAnswers
		return true
	}
	if c.ifSilent && !(l.liveness.silent(c.member()) && l.heardEverybody()) {
		return false // one or the other is true within an election timeout
	}
	if c.kind() == AddLearner && !l.compat.learners() {
		c.entry.Type = AddVoter.Enum()
	}
	after, err := l.votersAfter(c)
	if err == nil {
		err = l.liveness.checkQuorum(after)
		if err != nil && !l.heardEverybody() {
			return false
		}
	}
	switch {
	case errors.Is(err, ErrLastMember) && l.promoteHeir():
		return false
	case err != nil:
		c.done <- err
		return true
	case c.kind() == RemoveMember && c.member() == l.n.meta.NodeID && l.somebodyElse():
		l.offerLeadership()
		return false // the new leader gets it
	}
	return l.proposeChange(c)
}

// heardEverybody reports whether this member has led for long enough to know who is silent.
func (l *loop) heardEverybody() bool { return l.liveness.ticks-l.leadership.since > l.liveness.timeout }

// answersSince reports whether a member was alive after a tick. What it sent just before may have
// been on its way.
func (l *loop) answersSince(id, tick uint64) bool {
	return id == l.n.meta.NodeID || l.liveness.heard[id] > tick+freshTicks
}

// checkLearner refuses what cannot be done with a learner now. No other program could apply the
// promotion of a member that is no learner, so that never enters the log.
func (l *loop) checkLearner(c *change) error {
	switch promotion := c.isPromotion() || c.promotesAsEtcd3; {
	case promotion && !slices.Contains(l.conf.GetLearners(), c.member()):
		return ErrChangeInvalid
	case (c.standby || promotion) && !l.compat.learners(), c.isPromotion() && l.compat.etcd3:
		return ErrNoLearners
	case c.kind() == AddLearner && l.selectsVoters() && !l.compat.learners(), c.isDemotion() && !l.compat.demotions():
		return ErrNoLearners
	case promotion && !slices.Contains(l.readyLearners(), c.member()):
		return ErrLearnerBehind
	}
	return nil
}

// votersAfter are the voters that a change would leave.
func (l *loop) votersAfter(c *change) ([]uint64, error) {
	now, member := l.conf.GetVoters(), c.member()
	votes := slices.Contains(now, member)
	switch leaves := votes && (c.kind() == RemoveMember || c.isDemotion()); {
	case leaves && len(now) == 1:
		return nil, ErrLastMember
	case leaves:
		return slices.DeleteFunc(slices.Clone(now), func(id uint64) bool { return id == member }), nil
	case c.kind() == AddVoter && len(now) == 1 && !slices.Contains(l.conf.GetLearners(), member):
		return now, nil // it cannot be started before it was added: etcd 2.3's way to two members
	case c.kind() == AddVoter && !votes:
		return append(slices.Clone(now), member), nil
	}
	return now, nil
}

// stamp makes a change ready to be proposed in this term.
func (l *loop) stamp(c *change) *raftpb.ConfChange {
	if c.entry.GetId() == 0 {
		c.entry.Id = new(l.n.cfg.env.random())
	}
	c.term = l.term
	return c.entry
}

// proposeChange puts a change into the log. It returns false if the library does not take it yet.
func (l *loop) proposeChange(c *change) bool {
	if err := l.rn.ProposeConfChange(l.stamp(c)); err != nil { // too much uncommitted, or leadership is moving: later
		l.n.log.Debug("membership change not accepted yet", zap.Error(err))
		return false
	}
	l.membership.current = c
	return true
}

// leaveIfRemoved stops the node one election timeout after its removal was published, as etcd 2.3
// does. Until then the others learn that the removal is committed. If a leader of two left at once,
// the other one might still count it, and never find a quorum. Each tick calls it.
func (l *loop) leaveIfRemoved() {
	m := &l.membership
	switch {
	case m.removed == 0 || l.applied < m.removed:
	case m.leave == 0:
		m.leave = l.liveness.ticks + l.liveness.timeout
		l.n.leaving.Store(true)
	case l.liveness.ticks >= m.leave:
		l.n.removed()
	case l.leading:
		l.offerLeadership()
	}
}

// promoteLearner queues the promotion of a learner that is ready and no standby. Each tick calls it.
func (l *loop) promoteLearner() {
	m := &l.membership
	if !l.leading || l.selectsVoters() || !l.compat.learners() || l.compat.etcd3 {
		return
	}
	if len(l.conf.GetLearners()) == 0 || m.current != nil || len(m.waiting) > 0 {
		return
	}
	if ready := slices.DeleteFunc(l.readyLearners(), l.n.hooks.Standby); len(ready) > 0 {
		l.queueChange(newChange(confChange(AddVoter, slices.Max(ready), nil), nil))
	}
}

// readyLearners are those that have caught up with this leader and have published their level.
// Without that, a learner's vote would lower the level of the cluster.
func (l *loop) readyLearners() (ready []uint64) {
	l.rn.WithProgress(func(id uint64, typ etcdraft.ProgressType, pr tracker.Progress) {
		follows := pr.State == tracker.StateReplicate && !l.liveness.silent(id) && pr.Match+promoteLag > l.applied
		if typ == etcdraft.ProgressTypeLearner && l.compat.takesOver(id) && follows {
			ready = append(ready, id)
		}
	})
	return ready
}

// fail answers everybody when the loop ends.
func (m *membership) fail() {
	if c := m.current; c != nil {
		m.waiting = append(m.waiting, c)
	}
	for _, c := range m.waiting {
		c.done <- ErrStopped
	}
}
