package raft

import (
	"errors"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"pando/internal/wait"
	"pando/raft/voters"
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

// membership takes changes from the queue through the log, one at a time.
type membership struct {
	*view
	outbox    *outbox
	handover  *handover
	fences    *fences
	selection *selection

	waiting []*change
	current *change // in the log, and not yet known to be applied and published, or lost
	logged  uint64  // index of the last membership change that was written, or a later one
	changed uint64  // index of the last applied membership change
	durable uint64  // up to this index the commit index is durable
	syncing uint64  // or is being made so
	removed uint64  // index at which this member was removed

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
func (m *membership) needsSync() bool { return m.changed > m.durable }

func (m *membership) syncBegins() { m.syncing = m.changed }
func (m *membership) syncEnded()  { m.durable = m.syncing }

// queueChange takes a change from a caller.
func (m *membership) queueChange(c *change) {
	m.waiting = slices.DeleteFunc(m.waiting, (*change).abandoned)
	if len(m.waiting) >= maxChanges {
		c.done <- ErrTooManyRequests
		return
	}
	c.queued = m.liveness.ticks
	m.waiting = append(m.waiting, c)
}

// advance moves on with the queued changes as far as possible. It is called after each event.
func (m *membership) advance() {
	m.settleChange()
	switch {
	case len(m.waiting) == 0 && !m.selection.due || m.current != nil:
	case !m.leading:
		m.redirectChanges()
	case m.compat.switching:
	case m.leadership.ownTerm && m.applied >= m.changed: // else the library would refuse it
		m.takeStep(m.selection.nextStep()) // first, so that no crowd of joiners keeps the number of voters even
		for len(m.waiting) > 0 && m.current == nil {
			decided := m.tryChange(m.waiting[0])
			if !decided {
				break
			}
			m.waiting = slices.Delete(m.waiting, 0, 1)
		}
	}
}

// settleChange answers the change under way if its outcome is known. If an entry of a later term
// shows that it is lost, it is queued again.
func (m *membership) settleChange() {
	switch c := m.current; {
	case c == nil:
	case c.forwarded && c.abandoned():
		m.current = nil
	case c.index > 0 && m.applied >= c.index && m.durable >= c.index:
		m.current = nil
		m.selection.reconsider()
		c.done <- c.err
	case c.index == 0 && m.appliedTerm > c.term && !c.forwarded:
		m.current = nil
		if !c.bySelection {
			m.waiting = slices.Insert(m.waiting, 0, c)
		}
	}
}

// redirectChanges tells callers which member leads, or passes their changes on if that is an etcd.
func (m *membership) redirectChanges() {
	if !m.knowsLeader() {
		return
	}
	if !m.compat.parallelChanges(m.leader) {
		for len(m.waiting) > 0 && m.current == nil {
			c := m.waiting[0]
			m.waiting = slices.Delete(m.waiting, 0, 1)
			if (c.gone != nil || m.compat.etcd3) && !c.abandoned() {
				m.forwardChange(c)
			}
		}
		return
	}
	for _, c := range m.waiting {
		c.done <- &NotLeaderError{Leader: m.leader}
	}
	m.waiting = nil
}

// tryChange proposes or refuses a change. It returns false if the change has to wait.
func (m *membership) tryChange(c *change) bool {
	if c.abandoned() {
		return true
	}
	if overtaken(c.asOf, m.fences.last()) {
		c.done <- ErrOvertaken
		return true
	}
	if err := m.checkLearner(c); err != nil {
		c.done <- err
		return true
	}
	if c.ifSilent && m.answersSince(c.member(), c.queued) {
		c.done <- ErrMemberAnswers
		return true
	}
	if c.ifSilent && !(m.liveness.silent(c.member()) && m.heardEverybody()) {
		return false // one or the other is true within an election timeout
	}
	if c.kind() == AddLearner && !m.compat.learners() {
		c.entry.Type = AddVoter.Enum()
	}
	after, err := m.votersAfter(c)
	if err == nil {
		err = m.liveness.checkQuorum(after)
		if err != nil && !m.heardEverybody() {
			return false
		}
	}
	switch {
	case errors.Is(err, ErrLastMember) && m.promoteHeir():
		return false
	case err != nil:
		m.fired("unsafe change")
		c.done <- err
		return true
	case c.kind() == RemoveMember && c.member() == m.self && m.handover.hasSuccessor():
		m.handover.offer()
		return false // the new leader gets it
	}
	return m.proposeChange(c)
}

// answersSince reports whether a member was alive after a tick. What it sent just before may have
// been on its way.
func (m *membership) answersSince(id, tick uint64) bool {
	return id == m.self || m.liveness.heard[id] > tick+freshTicks
}

// checkLearner refuses what cannot be done with a learner now. No other program could apply the
// promotion of a member that is no learner, so that never enters the log.
func (m *membership) checkLearner(c *change) error {
	switch promotion := c.isPromotion() || c.promotesAsEtcd3; {
	case promotion && !slices.Contains(m.conf.GetLearners(), c.member()):
		return ErrChangeInvalid
	case (c.standby || promotion) && !m.compat.learners(), c.isPromotion() && m.compat.etcd3:
		return ErrNoLearners
	case c.kind() == AddLearner && m.selection.enabled() && !m.compat.learners(), c.isDemotion() && !m.compat.demotions():
		return ErrNoLearners
	case promotion && !slices.Contains(m.selection.readyLearners(), c.member()):
		return ErrLearnerBehind
	}
	return nil
}

// votersAfter are the voters that a change would leave.
func (m *membership) votersAfter(c *change) ([]uint64, error) {
	now, member := m.conf.GetVoters(), c.member()
	votes := slices.Contains(now, member)
	switch leaves := votes && (c.kind() == RemoveMember || c.isDemotion()); {
	case leaves && len(now) == 1:
		return nil, ErrLastMember
	case leaves:
		return slices.DeleteFunc(slices.Clone(now), func(id uint64) bool { return id == member }), nil
	case c.kind() == AddVoter && len(now) == 1 && !slices.Contains(m.conf.GetLearners(), member):
		return now, nil // it cannot be started before it was added: etcd 2.3's way to two members
	case c.kind() == AddVoter && !votes:
		return append(slices.Clone(now), member), nil
	}
	return now, nil
}

// stamp makes a change ready to be proposed in this term.
func (m *membership) stamp(c *change) *raftpb.ConfChange {
	if c.entry.GetId() == 0 {
		c.entry.Id = new(m.cfg.env.random())
	}
	c.term = m.term
	return c.entry
}

// proposeChange puts a change into the log. It returns false if the library does not take it yet.
func (m *membership) proposeChange(c *change) bool {
	if err := m.lib.ProposeConfChange(m.stamp(c)); err != nil { // too much uncommitted, or leadership is moving: later
		m.log.Debug("membership change not accepted yet", zap.Error(err))
		return false
	}
	m.current = c
	return true
}

// promoteLearner queues the promotion of a learner that is ready and no standby. Each tick calls it.
func (m *membership) promoteLearner() {
	if !m.leading || m.selection.enabled() || !m.compat.learners() || m.compat.etcd3 {
		return
	}
	if len(m.conf.GetLearners()) == 0 || m.current != nil || len(m.waiting) > 0 {
		return
	}
	if ready := slices.DeleteFunc(m.selection.readyLearners(), m.cfg.Roster.Standby); len(ready) > 0 {
		m.queueChange(newChange(confChange(AddVoter, slices.Max(ready), nil), nil))
	}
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

// receive queues the membership changes that an etcd has forwarded to this leader.
func (m *membership) receive(forwarded *raftpb.Message) {
	if !m.leading || forwarded.GetTerm() != 0 {
		return
	}
	for _, e := range forwarded.GetEntries() {
		if e.GetType() == raftpb.EntryConfChange {
			m.receiveChange(e)
		}
	}
}

// receiveChange queues a membership change from an etcd. If it is refused, the client is not told
// and times out.
func (m *membership) receiveChange(e *raftpb.Entry) {
	var cc raftpb.ConfChange
	if err := proto.Unmarshal(e.GetData(), &cc); err != nil {
		return // the transport lets only readable ones through
	}
	if _, known := raftpb.ConfChangeType_name[int32(cc.GetType())]; !known {
		return
	}
	m.queueChange(newChange(&cc, nil))
}

// forwardChange sends a membership change to an etcd that leads. If the etcd drops it, the caller
// times out. The change of another member is only passed on.
func (m *membership) forwardChange(c *change) {
	if c.standby && !m.compat.learners() || c.isPromotion() || c.ifSilent {
		c.done <- ErrNoLearners
		return
	}
	if c.kind() == AddLearner && !c.standby && c.gone != nil {
		c.entry.Type = AddVoter.Enum()
	}
	data, err := proto.Marshal(m.stamp(c))
	if err != nil {
		c.done <- err
		return
	}
	m.outbox.sendStock([]*raftpb.Entry{{Type: raftpb.EntryConfChange.Enum(), Data: data}})
	if c.gone != nil {
		c.forwarded = true
		m.current = c
	}
}

// snapshotInstalled ends the change under way: the snapshot may hide its outcome.
func (m *membership) snapshotInstalled() {
	m.lastRemoved = nil
	if c := m.current; c != nil && c.index == 0 {
		m.current = nil
		c.done <- ErrInDoubt
	}
}

// takeStep proposes a step, unless the rules of safe membership refuse it.
func (m *membership) takeStep(step voters.Step) {
	kind, text := AddVoter, "promoting a read replica to voter"
	switch step.Action {
	case voters.Nothing:
		return
	case voters.Demote:
		kind, text = AddLearner, "demoting a voter to read replica"
	}
	c := newChange(confChange(kind, step.Member, nil), nil)
	c.bySelection = true
	m.tryChange(c)
	if m.current != c {
		return
	}
	m.fired("voter selection")
	m.log.Info(text, zap.String("member", m.cfg.Roster.Name(step.Member)), zap.String("reason", step.Reason))
}

// promoteHeir promotes a replica so that the only voter can be removed. It reports whether there is one.
func (m *membership) promoteHeir() bool {
	ready := m.selection.readyReplicas()
	if len(ready) > 0 {
		m.takeStep(voters.Step{Action: voters.Promote, Member: slices.Min(ready), Reason: "the only voter is to be removed"})
	}
	return len(ready) > 0
}

// apply makes a change in the library, and returns the members after it. The library cannot be without
// a voter, but etcd 2.3 with --force-new-cluster removes all voters before it adds its own member. So
// the last removal is made after that addition.
func (m *membership) apply(cc *raftpb.ConfChange) *raftpb.ConfState {
	if m.removesLast(cc) {
		m.lastRemoved = cc
		return m.conf
	}
	conf, last := m.lib.ApplyConfChange(cc), m.lastRemoved
	if last == nil || cc.GetType() != AddVoter || cc.GetNodeId() == 0 {
		return conf
	}
	m.lastRemoved = nil
	if cc.GetNodeId() == last.GetNodeId() {
		return conf
	}
	return m.lib.ApplyConfChange(last)
}

// removesLast reports whether cc takes away the only voter.
func (m *membership) removesLast(cc *raftpb.ConfChange) bool {
	v := m.conf.GetVoters()
	return cc.GetType() == raftpb.ConfChangeRemoveNode && len(v) == 1 && v[0] == cc.GetNodeId()
}

// changeApplied notes the outcome of a membership change.
func (m *membership) changeApplied(q confRequest) {
	m.changed = q.index
	if m.replaying() {
		m.durable = q.index
	}
	valid := q.cc.GetNodeId() != 0
	if c := m.current; c != nil && c.entry.GetId() == q.cc.GetId() {
		c.index = q.index
		if !valid {
			c.err = ErrChangeInvalid
		}
	}
	if q.cc.GetType() == RemoveMember && q.cc.GetNodeId() == m.self && !m.lone() {
		m.removed = q.index
	}
}
