package raft

import (
	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// loop owns the RawNode. It never waits for the disk or the state machine: their work queues here.
// The queues are bounded, because proposals are stepped only while the disk is idle (or slow, see
// patientWithDisk), and because the library bounds what is applied at a time. One goroutine at a
// time runs the loop (see run). runner.mu guards all fields that are not atomic.
type loop struct {
	n       *Node
	rn      *etcdraft.RawNode
	storage *logStorage

	term        uint64
	leader      uint64            // 0 if none is known
	leading     bool              // it is this member
	conf        *raftpb.ConfState // the members, as of the last applied change
	applied     uint64            // index of the last published entry
	appliedTerm uint64            // the highest term of an applied entry: see proposeAgain

	runner     runner     // which goroutine runs the loop
	clock      *clock     // when a tick is due
	timers     timers     // of the loop's own goroutine
	startup    startup    // until Ready
	caution    *caution   // nil unless the log may have been rolled back
	discarded  discarded  // entries that a leader has replaced
	liveness   liveness   // which members answer
	leadership leadership // of this member
	handover   handover
	stall      stall
	failover   failover       // when the connection to the leader broke
	membership membership     // changes of the members
	selection  voterSelection // who should vote
	compat     compat         // living with etcd 2.3 members
	forwarding forwarding     // proposals to the leader, and from others
	fences     fences         // entries that overtake conditional proposals
	reads      reads          // questions to the leader, for linearizable reads
	snapshots  snapshots      // from and to other members
	outbox     outbox         // messages to other members
	toDisk     toDisk         // what waits for the disk
	toApplier  toApplier      // what waits for the state machine

	restrictions restrictions // entries that older programs must not get
	groupCommit  groupCommit  // proposals that wait for more
	idleness     idleness     // since when nothing is written
}

func newLoop(n *Node, rn *etcdraft.RawNode, st *opened) *loop {
	first := make(chan error, 1)
	if err := n.reads.put(first); err != nil {
		n.fail(err) // nobody else can have filled the queue
	}
	last, err := st.storage.LastIndex()
	if err != nil {
		n.fail(err) // a storage in memory has no reason
	}
	process := n.cfg.env.random()
	n.fence.Store(st.Snapshot.Meta.Index)
	var doubts *caution
	if n.cfg.Cautious && last > 0 {
		doubts = &caution{ends: map[uint64]logEnd{}}
	}
	return &loop{
		n: n, rn: rn, storage: st.storage, caution: doubts,
		term: st.State.Term, conf: st.Members,
		applied: st.Snapshot.Meta.Index, appliedTerm: st.Snapshot.Meta.Term,
		startup: startup{
			replayTo:  max(st.State.Commit, uint64(len(st.Initial))),
			campaign:  true,
			deadline:  n.cfg.env.now().Add(leaderPatience * n.cfg.Election),
			firstRead: first,
		},
		liveness:   newLiveness(n.meta.NodeID, n.cfg),
		membership: membership{logged: last},
		compat:     compat{level: n.Level(), levels: n.sm.Levels(), etcd3: n.sm.Levels().besideEtcd3(), engine: n.Level(), built: n.Level()},
		forwarding: forwarding{process: process},
		fences:     fences{applied: st.Snapshot.Meta.Index},
		reads:      reads{n: n, first: firstQuestion(process), question: firstQuestion(process)},
		snapshots:  snapshots{n: n, storage: st.storage, transfers: map[uint64]*transfer{}, failures: map[uint64]int{}},
		outbox:     outbox{n: n},
		toDisk:     toDisk{ballot: ballot{st.State.Term, st.State.Vote}},

		restrictions: newRestrictions(n.sm),
	}
}

// round does what can be done now. It follows each event.
func (l *loop) round() {
	l.switchRules()
	l.campaignIfLone()
	l.handleReadies() // what follows must know who leads in which term
	l.stepReports()
	l.propose()
	l.advanceChanges()
	l.askReads()
	l.handleReadies()
	l.stepSnapshot()
	l.noteSole()
	l.sendOutbox() // a leader's entries leave before its own fsync ends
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
			l.fences.logEnd = ents[len(ents)-1].GetIndex()
		}
		if l.forwarding.othersStepped && len(m.GetEntries()) > 0 {
			l.outbox.hurryCommit(m.GetEntries())
			l.forwarding.othersStepped = false
		}
	case etcdraft.LocalApplyThread:
		l.toApplier.waiting = append(l.toApplier.waiting, m)
	case l.n.meta.NodeID:
		if err := l.rn.Step(m); err != nil {
			l.n.log.Debug("raft refused a response from local storage", zap.Error(err))
		}
	default:
		if m.GetType() == raftpb.MsgSnap {
			l.snapshots.beginTransfer(m, l.applied, l.startup.replayTo)
			return
		}
		if l.toDisk.holdVoteRequest(m) || m.GetType() == raftpb.MsgHeartbeat && l.keepsSilent() {
			return
		}
		if !l.repeats(m) && l.restrict(m) {
			l.outbox.add(m)
		}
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
		LeaderSince: old.LeaderSince, DiskFull: l.toDisk.noSpace != nil, OutOfTouch: l.leadership.outOfTouch, Rules: l.compat.engine,
		Stalled: l.stalled(),
	}
	if s.Leader != old.Leader {
		s.LeaderSince = l.n.cfg.env.now()
	}
	if s != old {
		l.n.status.Store(&s)
	}
}

// fired counts for the simulation that one of the rules in docs/dev/raft.md has taken effect.
func (l *loop) fired(rule string) {
	if l.n.cfg.tally != nil {
		l.n.cfg.tally[rule]++
	}
}
