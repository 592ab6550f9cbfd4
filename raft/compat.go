package raft

import (
	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
)

// etcd 2.3 has no pre-vote, no check of the quorum, no learners, no handing over of the leadership
// and no reads that ask the leader. A cluster with etcd members, or with members that may be etcd,
// does without them: it is at level 0. If all voters are Pando, it is at level 1. The level follows
// from the log alone, so it is the same on every member at each index and known before any peer
// answers.
//
// etcd 3 has all of that, so it counts for level 1. But it takes proposals as etcd 2.3 does, and
// Pando's own promotion of a learner would end it.
//
// Pre-vote and the check of the quorum are fixed when a RawNode is made. So a change of level needs
// a new one, over the same storage. A follower makes it at once. A leader whose level falls hands
// over first. A leader whose level rises stays, and the loop does what its RawNode leaves out: it
// ignores candidates, and steps down without a quorum. So a new cluster has one election.

// Levels are the levels that members have published, by ID. A member that is missing is etcd, or
// has not published anything yet. The map is never changed after it was returned.
type Levels map[uint64]int

// MaybeEtcd3 is the level of a member that may be an etcd 3.4 or 3.5.
const MaybeEtcd3 = -1

// levelOf is the level of a cluster with these voters. A lone Pando is at level 1 without having
// published it.
func levelOf(conf *raftpb.ConfState, levels Levels, self uint64) int {
	voters := conf.GetVoters()
	switch {
	case len(voters) == 0:
		return 0
	case len(voters) == 1 && voters[0] == self:
		return 1
	}
	level := 1
	for _, id := range voters {
		if levels[id] == 0 {
			level = 0
		}
	}
	return level
}

// Level is the cluster's level as of what has been applied here.
func (n *Node) Level() int { return int(n.level.Load()) }

// compat says what can be done with the members there are, and when the rules change. Every
// condition on the kind of a member, or of the cluster, is one of its methods.
type compat struct {
	level  int    // the cluster's, as applied
	levels Levels // of its members
	etcd3  bool   // one of them is MaybeEtcd3

	engine    int    // the level whose rules are in force
	built     int    // the level that the RawNode was made for; lower than engine only at a leader
	switching bool   // a new one is due, and nothing is begun before it is there
	nextOffer uint64 // the tick at which a leader hands over before that (again); 0 if it need not
	offers    int    // the number of tries

	campaigns map[uint64]uint64 // by member: the term of its last request for a vote in spite of a leader
	suspected uint64            // until this tick a member is taken for an etcd
}

// isPando reports whether a member has published that it is.
func (c *compat) isPando(id uint64) bool { return c.levels[id] > 0 }

// besideEtcd3 reports whether a member may be an etcd 3.
func (levels Levels) besideEtcd3() bool {
	for _, level := range levels {
		if level == MaybeEtcd3 {
			return true
		}
	}
	return false
}

// stampedProposals reports whether a leader takes each forwarded batch once, and only in its term,
// so that the batch can be sent again. An etcd appends whatever it gets.
func (c *compat) stampedProposals(leader uint64) bool { return c.isPando(leader) }

// parallelChanges reports whether a leader takes several membership changes at a time and answers
// each. An etcd gets one after the other, and its answer is in the log.
func (c *compat) parallelChanges(leader uint64) bool { return c.isPando(leader) }

// takesOver reports whether a member can be handed the leadership.
func (c *compat) takesOver(id uint64) bool { return c.levels[id] != 0 }

// learners reports whether members can be added without a vote. An etcd panics over that log entry.
func (c *compat) learners() bool { return c.level > 0 }

// demotions reports whether a voter can become a learner. Pando 1.0 would ignore that entry.
func (c *compat) demotions() bool {
	for _, level := range c.levels {
		if level < levelDemotion {
			return false
		}
	}
	return c.learners()
}

// readIndex reports whether a read can ask the leader what is committed. Otherwise it goes through
// the log.
func (c *compat) readIndex() bool { return c.level > 0 }

// preVote reports whether a member can campaign without disturbing a leader that is alive.
func (c *compat) preVote() bool { return c.engine > 0 }

// fewerMessages reports whether members do without messages that repeat others or that the next one
// makes unnecessary.
func (c *compat) fewerMessages() bool { return c.engine > 0 && !c.etcd3 }

// wantedLevel is the level that the RawNode should be made for.
func (l *loop) wantedLevel() int {
	if l.liveness.ticks < l.compat.suspected {
		return 0
	}
	return l.compat.level
}

// learnLevel notes the level as of the last published batch.
func (l *loop) learnLevel(p published) {
	c := &l.compat
	switch {
	case p.level > c.level && p.levels.besideEtcd3():
	case p.level > c.level:
		l.n.log.Info("all members run Pando: pre-vote and learners are on")
	case p.level < c.level:
		l.n.log.Info("a member may not run Pando: pre-vote and learners are off, as in etcd 2.3")
	}
	c.level, c.levels, c.etcd3 = p.level, p.levels, p.levels.besideEtcd3()
}

// switchRules makes a new RawNode if the level has changed and nothing is under way. It waits for
// the end of the replay, because levels come and go in it, and for a full or stuck disk, because
// nothing comes to rest before.
func (l *loop) switchRules() {
	c := &l.compat
	wanted := l.wantedLevel()
	stays := c.built < wanted && l.leading && !l.leadership.outOfTouch
	if c.engine = c.built; stays {
		c.engine = wanted
	}
	if c.engine == wanted || l.replaying() || l.toDisk.noSpace != nil || l.toDisk.stuck(&l.liveness) {
		c.switching, c.nextOffer = false, 0
		return
	}
	l.handleReadies() // what it has said is not lost with it: entries, and a commit index that covers them
	led := l.leading
	if led && wanted < c.built && !l.offerBeforeSwitch() {
		return
	}
	c.switching = true
	if !l.idle() {
		return
	}
	if err := l.renewEngine(); err != nil {
		l.n.fail(err)
		return
	}
	if led { // there is nobody to hand over to, and nobody who would refuse
		if err := l.campaign(); err != nil {
			l.n.log.Debug("cannot campaign under the other rules", zap.Error(err))
		}
	}
}

// maxOffers is how often a leader tries to hand over before it changes its rules without that,
// which leaves the others to elect a leader (a count). Nothing is proposed while it tries.
const maxOffers = 2

// offerBeforeSwitch hands over the leadership before the rules change. It waits for two ticks, so
// that the others know the new level. It returns true if no member can take over.
func (l *loop) offerBeforeSwitch() bool {
	c := &l.compat
	switch now := l.liveness.ticks; {
	case c.nextOffer == 0:
		c.nextOffer, c.offers = now+2, 0
	case now >= c.nextOffer && c.offers == maxOffers:
		return true
	case now >= c.nextOffer:
		c.nextOffer = now + l.liveness.timeout
		c.offers++
		return !l.transfer(c.offers - 1)
	}
	return false
}

// idle reports whether nothing is under way that needs the present RawNode, and writes what still
// waits for the disk.
func (l *loop) idle() bool {
	if l.toApplier.busy || len(l.toApplier.waiting) > 0 || len(l.toDisk.writing) > 0 || l.snapshots.incoming != nil {
		return false
	}
	if len(l.toDisk.waiting) > 0 {
		l.feedDiskNow()
		return false
	}
	return true
}

// renewEngine makes a RawNode for the wanted level. It follows the same leader as before.
func (l *loop) renewEngine() error {
	if err := l.storage.SetHardState(l.rn.BasicStatus().HardState); err != nil {
		return err
	}
	level := l.wantedLevel()
	rn, err := newRawNode(l.n.cfg, l.n.meta.NodeID, l.storage, l.applied, level)
	if err != nil {
		return err
	}
	l.rn = rn
	l.compat.engine, l.compat.built = level, level
	l.compat.switching, l.compat.nextOffer = false, 0
	l.reads.asked = false
	l.publishStatus()
	if l.leader != 0 && !l.leading {
		// The next heartbeat would say no more than this.
		return rn.Step(&raftpb.Message{
			Type: raftpb.MsgHeartbeat.Enum(), From: new(l.leader), To: new(l.n.meta.NodeID), Term: new(l.term),
		})
	}
	l.leaderChanged(&etcdraft.SoftState{RaftState: etcdraft.StateFollower})
	return nil
}

// ignoresCandidate reports whether m asks for a vote that a RawNode of level 1 would ignore while it
// leads. A candidate that was handed the leadership says so in the context.
func (l *loop) ignoresCandidate(m *raftpb.Message) bool {
	asks := m.GetType() == raftpb.MsgVote || m.GetType() == raftpb.MsgPreVote
	return asks && l.leading && l.compat.built < l.compat.engine && m.GetTerm() > l.term && len(m.GetContext()) == 0
}

// noteCandidate detects an etcd that has taken the place of a Pando before its log says so. At
// level 1 it would be cut off for ever: its requests for a vote are ignored, and it ignores the
// leader's lower term. A Pando asks for votes only after it has won the pre-vote, so a member that
// asks twice in vain is an etcd.
func (l *loop) noteCandidate(m *raftpb.Message) {
	c := &l.compat
	if m.GetType() != raftpb.MsgVote || !c.preVote() || c.etcd3 || l.leader == 0 || m.GetTerm() <= l.term || len(m.GetContext()) > 0 {
		return
	}
	before := c.campaigns[m.GetFrom()]
	if c.campaigns == nil {
		c.campaigns = map[uint64]uint64{}
	}
	c.campaigns[m.GetFrom()] = m.GetTerm()
	if before != 0 && before != m.GetTerm() {
		clear(c.campaigns)
		c.suspected = l.liveness.ticks + 10*l.liveness.timeout
		l.n.log.Warn("a member campaigns as etcd does, although it was Pando: its campaign is accepted", zap.String("member", FormatID(m.GetFrom())))
	}
}

// aheadOfLeader reports whether the leader has to be told of a higher term, so that there is an election. A
// member that joins may have voted in that term before it got the log. It ignores the leader then, and cannot
// campaign. With pre-vote the library tells the leader itself.
func (l *loop) aheadOfLeader(m *raftpb.Message) bool {
	return !l.compat.preVote() && showsLeader(m) && m.GetTerm() < l.term && len(l.conf.GetVoters()) == 0
}

// forwardToEtcd sends the queued proposals to an etcd that leads, once.
func (l *loop) forwardToEtcd() {
	for !l.n.queue.empty() {
		ps, known := l.forLeader(l.dropStale(l.n.queue.take()))
		if !known {
			l.n.queue.putBack(ps)
			return
		}
		if len(ps) == 0 {
			continue
		}
		for _, p := range ps {
			p.stamp, p.unknown = l.term, true
		}
		l.sendStock(asEntries(ps))
	}
}

// sendStock sends a MsgProp to the leader as etcd does.
func (l *loop) sendStock(ents []*raftpb.Entry) {
	id, to := l.n.meta.NodeID, l.leader
	l.outbox.add(&raftpb.Message{Type: raftpb.MsgProp.Enum(), From: &id, To: &to, Entries: ents})
}

// requeueForwarded queues batches again that were forwarded to a leader which turned out to be an
// etcd.
func (l *loop) requeueForwarded() {
	f := &l.forwarding
	var ps []*proposal
	for _, b := range f.batches {
		ps = append(ps, b.proposals...)
	}
	f.batches = nil
	for _, p := range ps {
		p.stamp = 0
	}
	l.n.queue.putBack(ps)
}

// receiveFromEtcd queues the proposals of an etcd. If this member does not lead, it passes them on
// to the leader.
func (l *loop) receiveFromEtcd(m *raftpb.Message) {
	if !l.leading {
		entries, _ := l.restrictions.sendable(l.leader, m.GetEntries(), &l.liveness)
		if l.leader != 0 && l.leader != m.GetFrom() && len(entries) > 0 {
			l.sendStock(entries)
		}
		return
	}
	for _, e := range m.GetEntries() {
		if e.GetType() == raftpb.EntryConfChange {
			l.receiveChange(e)
		}
	}
	if err := l.n.queue.putAll(l.proposalsIn(m)); err != nil {
		l.n.log.Debug("proposals from an etcd member are dropped: its clients will time out")
	}
}

// receiveChange queues a membership change from an etcd. If it is refused, the client is not told
// and times out.
func (l *loop) receiveChange(e *raftpb.Entry) {
	var cc raftpb.ConfChange
	if err := proto.Unmarshal(e.GetData(), &cc); err != nil {
		return // the transport lets only readable ones through
	}
	if _, known := raftpb.ConfChangeType_name[int32(cc.GetType())]; !known {
		return
	}
	l.queueChange(newChange(&cc, nil))
}

// forwardChange sends a membership change to an etcd that leads. If the etcd drops it, the caller
// times out. The change of another member is only passed on.
func (l *loop) forwardChange(c *change) {
	if c.standby && !l.compat.learners() || c.isPromotion() || c.ifSilent {
		c.done <- ErrNoLearners
		return
	}
	if c.kind() == AddLearner && !c.standby && c.gone != nil {
		c.entry.Type = AddVoter.Enum()
	}
	data, err := proto.Marshal(l.stamp(c))
	if err != nil {
		c.done <- err
		return
	}
	l.sendStock([]*raftpb.Entry{{Type: raftpb.EntryConfChange.Enum(), Data: data}})
	if c.gone != nil {
		c.forwarded = true
		l.membership.current = c
	}
}
