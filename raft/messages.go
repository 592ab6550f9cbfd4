package raft

import (
	"context"
	"sync"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// Transport carries messages to the other members. Send never blocks; a message
// that does not get through is lost, and the protocol copes.
type Transport interface {
	Send(ms []*raftpb.Message)
	// Carries reports whether entries are still on their way to a member. It must not block. It must
	// become false when no more entries are sent, whether or not they have arrived.
	Carries(to uint64) bool
}

// noTransport is that of a member without peers.
type noTransport struct{}

func (noTransport) Send([]*raftpb.Message) {}
func (noTransport) Carries(uint64) bool    { return false }

// maxInbox bounds the messages that wait for the loop (a count).
const maxInbox = 256

// Process takes a message from another member. It waits until there is room in the inbox or ctx
// ends, and with a snapshot inside the message until that is installed. The caller has checked that
// the message holds together (package raft/transport does).
func (n *Node) Process(ctx context.Context, m *raftpb.Message) error {
	if m.GetType() == raftpb.MsgSnap && len(m.GetSnapshot().GetData()) > 0 {
		return n.receiveWhole(ctx, m)
	}
	err := tellLoop(ctx, n, n.inbox, m)
	if err == nil {
		n.loop.run()
	}
	return err
}

// ConnectionLost says that the connection to a member broke. If that member leads, an election
// begins soon instead of after a timeout. If it is alive after all, it stays the leader as long
// as a majority follows it.
func (n *Node) ConnectionLost(id uint64) {
	_ = n.onLoop(context.Background(), func(l *loop) { l.connectionLost(id) }) // a stopped node elects nobody
}

// receive steps a message and those that wait behind it, up to the size of the inbox.
func (l *loop) receive(m *raftpb.Message) {
	for left := maxInbox; ; left-- {
		l.step(m)
		if left == 0 {
			return
		}
		select {
		case m = <-l.n.inbox:
		default:
			return
		}
	}
}

// step notes what a message says about its sender, and passes it to the library if that may see it.
func (l *loop) step(m *raftpb.Message) {
	l.liveness.heard[m.GetFrom()] = l.liveness.ticks
	l.restrictions.hear(m)
	l.election.hear(m)
	l.failover.hear(m)
	l.underWay.hear(m)
	l.logChecks.hear(m)
	if !l.admits(m) {
		return
	}
	if err := l.rn.Step(m); err != nil {
		l.log.Debug("message not taken",
			zap.Stringer("type", m.GetType()), zap.String("from", FormatID(m.GetFrom())), zap.Error(err))
	}
}

// admits reports whether the library may see a message from another member. Each case has dealt with
// the message, or drops it as a network might. docs/dev/raft.md gives the reasons.
func (l *loop) admits(m *raftpb.Message) bool {
	switch kind := m.GetType(); {
	case l.logChecks.unfit != nil: // this member is about to stop
	case kind == raftpb.MsgProp:
		l.membership.receive(m)
		l.forwarding.receive(m)
	case tellsLogEnd(m):
		l.logChecks.takeLogEnd(m)
	case l.election.aheadOfLeader(m):
		l.fired("higher term")
		l.outbox.add(&raftpb.Message{Type: raftpb.MsgAppResp.Enum(), From: &l.self, To: m.From, Term: new(l.term)})
	case kind == raftpb.MsgApp && len(m.GetEntries()) > 0 && l.congested():
		l.fired("dropped append")
	case kind == raftpb.MsgSnap && !l.snapshots.hasFileOf(m) && !l.answersOnly(m):
	case kind == raftpb.MsgReadIndex && !l.reads.answerable():
		l.fired("dropped read")
	case !l.logChecks.checkLog(m):
		l.fired("log check")
		l.failIfUnfit()
	case l.election.opposesCandidate(m):
		l.fired("abstention")
	case l.logChecks.withholdsVote(m):
		l.fired("withheld vote")
	case l.election.ignoresCandidate(m):
		l.fired("ignored candidate")
	case l.election.declinesLead(m):
		l.fired("declined lead")
	default:
		return true
	}
	return false
}

// send decides what becomes of a message that the library has for another member.
func (l *loop) send(m *raftpb.Message) {
	switch kind := m.GetType(); {
	case kind == raftpb.MsgSnap:
		l.snapshots.beginTransfer(m)
	case kind == raftpb.MsgVote && m.GetTerm() > l.toDisk.ballot.term:
		l.fired("durable term")
		l.toDisk.holdVoteRequest(m)
	case kind == raftpb.MsgReadIndex && !l.startup.ready:
		l.logChecks.askVoters() // the leader's reply then arrives before this read makes the member ready
		l.outbox.add(m)
	case kind == raftpb.MsgHeartbeat && l.handover.keepsSilent():
	case kind == raftpb.MsgHeartbeat && l.handover.pausesHeartbeats(m.GetTo()):
		l.fired("paused heartbeat")
	case l.outbox.repeats(m):
		l.fired("dropped repeat")
	default:
		sendable := l.restrictions.restrict(m)
		if sendable {
			l.sendOnce(m)
		}
	}
}

// sendOnce sends a message, unless its entries are already on their way.
func (l *loop) sendOnce(m *raftpb.Message) {
	repeated := l.underWay.repeats(m)
	if repeated {
		l.fired("entries under way")
		return
	}
	l.outbox.add(m)
}

// connectionLost is called when the process of a member may have ended.
func (l *loop) connectionLost(id uint64) {
	l.restrictions.lose(id)
	l.snapshots.forgetFailures(id)
	l.failover.doubt(id)
}

// maxReports bounds the members that reports wait for (a count).
const maxReports = 1024

// reports is what the transport has reported and the loop has not read yet. The transport does not
// wait for the loop, and for each member only the last report counts.
type reports struct {
	mu          sync.Mutex
	unreachable map[uint64]bool
	snapshots   map[uint64]bool // whether it got through
}

// ReportUnreachable says that a message to a member was lost. It never blocks, and
// Transport.Send may call it.
func (n *Node) ReportUnreachable(id uint64) { n.report(&n.reports.unreachable, id, true) }

// ReportSnapshot says whether a snapshot within a message, given to Transport.Send,
// has reached a member. For one that was streamed the answer of SendSnapshot
// counts, and this changes nothing. It never blocks, and Transport.Send may call it.
func (n *Node) ReportSnapshot(id uint64, ok bool) { n.report(&n.reports.snapshots, id, ok) }

func (n *Node) report(in *map[uint64]bool, id uint64, value bool) {
	n.reports.mu.Lock()
	if *in == nil {
		*in = map[uint64]bool{}
	}
	if len(*in) < maxReports {
		(*in)[id] = value
	}
	n.reports.mu.Unlock()
	n.nudge()
}

// stepReports tells the library what the transport has reported.
func (l *loop) stepReports() {
	r := &l.n.reports
	r.mu.Lock()
	unreachable, snapshots := r.unreachable, r.snapshots
	r.unreachable, r.snapshots = nil, nil
	r.mu.Unlock()
	for id := range unreachable {
		l.restrictions.lose(id)
		l.rn.ReportUnreachable(id)
		l.underWay.release(id)
	}
	for id, ok := range snapshots {
		l.snapshots.report(id, ok)
	}
}
