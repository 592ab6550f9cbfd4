package raft

import (
	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/logging"
)

// loop owns the RawNode. It never waits for the disk or the state machine: their work queues here.
// The queues are bounded, because proposals are stepped only while the disk is idle (or slow, see
// patientWithDisk), and because the library bounds what is applied at a time. One goroutine at a
// time runs the loop (see run). runner.mu guards all fields that are not atomic.
type loop struct {
	view
	n  *Node
	rn *etcdraft.RawNode

	runner      runner      // which goroutine runs the loop
	clock       *clock      // when a tick is due
	timers      timers      // of the loop's own goroutine
	startup     startup     // until Ready
	toApplier   toApplier   // what waits for the state machine
	groupCommit groupCommit // proposals that wait for more
	idleness    idleness    // since when nothing is written
	leaveAt     uint64      // the tick at which a removed member stops

	// The parts. Each uses only those above it.
	outbox       outbox       // messages to other members
	underWay     underWay     // entries that are on their way to followers
	handover     handover     // how a leader gives the lead away
	election     election     // when this member campaigns
	failover     failover     // when the connection to the leader broke
	logChecks    logChecks    // logs that were rolled back, or have forked
	restrictions restrictions // entries that older programs must not get
	fences       fences       // entries that overtake conditional proposals
	forwarding   forwarding   // proposals to the leader, and from others
	selection    selection    // who should vote
	membership   membership   // changes of the members
	reads        reads        // questions to the leader, for linearizable reads
	stall        stall        // writes that do not get through
	recall       recall       // entries from before the snapshot
	snapshots    snapshots    // from and to other members
}

func newLoop(n *Node, rn *etcdraft.RawNode, st *opened) *loop {
	n.fence.Store(st.Snapshot.Meta.Index)
	rules, levels := ruleSet(n.Level()), n.sm.Levels()
	l := &loop{n: n, rn: rn}
	l.view = view{
		self: n.meta.NodeID, cfg: &n.cfg, log: n.log, lib: rn, node: n, storage: st.storage,
		term: st.State.Term, conf: st.Members,
		applied: st.Snapshot.Meta.Index, appliedTerm: st.Snapshot.Meta.Term,
		replayTo: max(st.State.Commit, uint64(len(st.Initial))),
		liveness: newLiveness(n.meta.NodeID, n.cfg),
		compat:   compat{levels: levels, etcd3: levels.besideEtcd3(), agreed: rules, inForce: rules, built: rules},
		toDisk:   toDisk{ballot: ballot{st.State.Term, st.State.Vote}},
	}
	l.startup.campaign = true
	l.beginFirstRead()
	l.buildParts()
	return l
}

// buildParts gives each part the view, and what else it uses.
func (l *loop) buildParts() {
	v, n, process := &l.view, l.n, l.cfg.env.random()
	restricting, _ := n.sm.(Restricting)
	l.outbox = outbox{view: v, transport: n.transport}
	l.underWay = underWay{view: v, transport: n.transport, sent: map[uint64]entrySpan{}}
	l.handover = handover{view: v}
	l.election = election{view: v, handover: &l.handover, vainRequests: map[uint64]uint64{}}
	l.failover = failover{view: v, election: &l.election}
	l.logChecks = logChecks{view: v, outbox: &l.outbox, rollbackCheck: newRollbackCheck(v)}
	l.restrictions = restrictions{
		view: v, handover: &l.handover, waiters: n.waiters, sm: restricting, adverts: map[uint64]advert{},
	}
	l.fences = fences{view: v, waiters: n.waiters, published: v.applied}
	l.forwarding = forwarding{
		view: v, outbox: &l.outbox, restrictions: &l.restrictions, fences: &l.fences,
		queue: &n.queue, waiters: n.waiters, process: process,
	}
	l.selection = selection{view: v, handover: &l.handover}
	l.membership = membership{
		view: v, outbox: &l.outbox, handover: &l.handover, fences: &l.fences, selection: &l.selection,
		logged: v.storage.end().index,
	}
	l.reads = reads{view: v, queue: &n.reads, first: firstQuestion(process), question: firstQuestion(process)}
	l.stall = stall{view: v, waiters: n.waiters}
	l.recall = recall{view: v}
	l.snapshots = snapshots{
		view: v, recall: &l.recall, files: n.snaps, sm: n.sm, start: n.startSender,
		transfers: map[uint64]*transfer{}, failures: map[uint64]int{},
	}
}

// round does what can be done now. It follows each event.
func (l *loop) round() {
	l.switchRules()
	l.campaignIfLone()
	l.handleReadies() // what follows must know who leads in which term
	l.stepReports()
	l.propose()
	l.membership.advance()
	l.reads.ask()
	l.handleReadies()
	l.stepSnapshot()
	l.reads.noteSole()
	l.outbox.flush() // a leader's entries leave before its own fsync ends
}

// handleReadies distributes everything that the library has to say.
func (l *loop) handleReadies() {
	for l.rn.HasReady() || l.answerDurable() {
		rd := l.rn.Ready()
		for _, m := range rd.Messages {
			l.route(m)
		}
		for _, rs := range rd.ReadStates {
			l.reads.takeAnswer(rs.RequestCtx, rs.Index, l.applied)
		}
		if !etcdraft.IsEmptyHardState(rd.HardState) {
			l.term = rd.HardState.GetTerm()
		}
		if rd.SoftState != nil {
			l.leaderChanged(rd.SoftState)
		}
	}
	l.feedDisk()
	l.feedApplier()
}

// route passes a message of the library to its receiver: the disk, the applier, the library itself
// or another member.
func (l *loop) route(m *raftpb.Message) {
	switch m.GetTo() {
	case etcdraft.LocalAppendThread:
		if hasSnapshot(m) {
			l.snapshots.incoming.taken = true
		}
		l.toDisk.waiting = append(l.toDisk.waiting, m)
		l.toDisk.bytes += entryBytes(m)
		l.membership.noteLogged(m.GetEntries())
		if ents := m.GetEntries(); len(ents) > 0 {
			l.appended = ents[len(ents)-1].GetIndex()
		}
	case etcdraft.LocalApplyThread:
		l.toApplier.waiting = append(l.toApplier.waiting, m)
	case l.self:
		if err := l.rn.Step(m); err != nil {
			l.log.Debug("raft refused a response from local storage", zap.Error(err))
		}
	default:
		l.send(m)
	}
}

// respond routes the responses to messages that the disk or the applier has carried out.
func (l *loop) respond(done []*raftpb.Message) {
	for _, m := range done {
		for _, r := range m.GetResponses() {
			l.route(r)
		}
	}
}

func (l *loop) publishStatus() {
	l.n.conf.Store(l.conf)
	old := l.n.Status()
	s := Status{
		MemberID: old.MemberID, ClusterID: old.ClusterID,
		Leader: l.leader, Term: l.term, Applied: l.applied,
		LeaderSince: old.LeaderSince, DiskFull: l.toDisk.noSpace != nil, OutOfTouch: l.leadership.outOfTouch, Rules: int(l.compat.inForce),
		Stalled: l.stall.lasts(), DiskStuck: l.toDisk.stuck(&l.liveness), DiskHung: old.DiskHung,
	}
	if l.handover.reported == diskHangs {
		s.DiskHung = l.cfg.env.now()
	}
	if s.Leader != old.Leader {
		s.LeaderSince = l.cfg.env.now()
	}
	if s != old {
		l.n.status.Store(&s)
	}
}

// leaderChanged resets what depends on who leads.
func (l *loop) leaderChanged(s *etcdraft.SoftState) {
	if s.Lead != l.leader {
		mark := zap.Skip()
		if s.Lead == l.self { // one member's line is enough for `pando status`
			mark = logging.MarkRoutine
		}
		l.log.Info(l.describeLeader(s.Lead), zap.Uint64("term", l.term), mark)
		l.cfg.Observer.LeaderChanged(s.Lead)
	}
	if s.RaftState == etcdraft.StateLeader && !l.leading {
		l.leadership.since = l.liveness.ticks
	}
	l.leader, l.leading = s.Lead, s.RaftState == etcdraft.StateLeader
	l.startup.sawLeader = l.startup.sawLeader || l.leader != 0
	l.leadership.ownTerm = l.leadership.ownTerm && l.leading
	l.leadership.outOfTouch = l.leadership.outOfTouch && l.leading
	l.forwarding.leaderChanged()
	l.election.leaderChanged()
	l.handover.leaderChanged()
	l.underWay.leaderChanged()
	if !l.leading {
		l.snapshots.endTransfers()
		l.selection.reset()
	}
	l.publishStatus()
}

func (l *loop) describeLeader(id uint64) string {
	switch id {
	case 0:
		return "waiting for a new leader"
	case l.self:
		return "this member is the leader"
	}
	return l.cfg.Roster.Name(id) + " is the leader"
}
