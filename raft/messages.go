package raft

import (
	"context"
	"slices"
	"sync"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// Transport carries messages to the other members. Send never blocks; a message
// that does not get through is lost, and the protocol copes.
type Transport interface {
	Send(ms []*raftpb.Message)
}

// noTransport is that of a member without peers.
type noTransport struct{}

func (noTransport) Send([]*raftpb.Message) {}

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

func (l *loop) step(m *raftpb.Message) {
	if l.startup.unfit != nil {
		return
	}
	l.liveness.heard[m.GetFrom()] = l.liveness.ticks
	l.restrictions.hear(m, l.liveness.ticks)
	if showsLeader(m) && m.GetTerm() >= l.term {
		l.leadership.leaderSeen = l.liveness.ticks
	}
	l.followElection(m)
	if l.aheadOfLeader(m) {
		l.outbox.add(&raftpb.Message{Type: raftpb.MsgAppResp.Enum(), From: &l.n.meta.NodeID, To: m.From, Term: new(l.term)})
		return
	}
	switch m.GetType() {
	case raftpb.MsgProp:
		l.receiveForwarded(m)
		return
	case raftpb.MsgApp:
		if len(m.GetEntries()) > 0 && l.congested() {
			return
		}
	case raftpb.MsgSnap:
		if !l.answersOnly(m) {
			return // its snapshot is missing
		}
	case raftpb.MsgReadIndex:
		if !l.servesReads() {
			return // the library of a lone voter would answer with a commit index that lags; it is asked again
		}
	case raftpb.MsgVote:
		l.noteCandidate(m)
	}
	if !l.guardAgainstRollback(m) || l.ignoresCandidate(m) || l.declinesLead(m) {
		return
	}
	if err := l.rn.Step(m); err != nil {
		l.n.log.Debug("message not taken", zap.Stringer("type", m.GetType()), zap.String("from", FormatID(m.GetFrom())), zap.Error(err))
	}
}

// ack says how far a follower's log is that of its leader.
type ack struct{ to, term, index, tick uint64 }

// repeats reports whether m only repeats what the leader was told within this tick. A follower
// answers each message, also one that brings no entry. It is told again in the next tick, because
// messages get lost.
func (l *loop) repeats(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgAppResp || m.GetReject() || !l.compat.fewerMessages() {
		return false
	}
	was := l.outbox.lastAck
	l.outbox.lastAck = ack{m.GetTo(), m.GetTerm(), m.GetIndex(), l.liveness.ticks}
	return l.outbox.lastAck == was
}

// commitDelay is how long followers may wait for the news that entries are committed, if no client
// of theirs waits for it. Under load the next append carries the news, which saves a message to
// each follower.
const commitDelay = 2 * time.Millisecond

// outbox holds messages to other members until the end of a round.
type outbox struct {
	n        *Node
	messages []*raftpb.Message // sent at the end of a round
	held     []*raftpb.Message // a leader's that only tell what is committed, the last one for each follower
	since    time.Time         // when the first of them was held
	awaited  []uint64          // the last entries of batches that came from followers, until they are told

	timer timer // calls sendDelayed
	armed bool  // it will
	now   bool  // nothing is held any longer

	lastAck ack // of this follower
}

func (o *outbox) add(m *raftpb.Message) { o.messages = append(o.messages, m) }

// sendOutbox sends the messages, but may delay those that only say what is committed.
func (l *loop) sendOutbox() {
	o := &l.outbox
	if len(o.messages) == 0 && !o.now {
		return
	}
	all, empty := append(o.held, o.messages...), len(o.held) == 0
	hold := l.mayDelay(all)
	o.messages, o.held, o.now = nil, nil, false
	var out []*raftpb.Message
	for i, m := range all {
		switch {
		case superseded(m, all[i+1:]):
		case hold && onlyCommit(m):
			o.held = append(o.held, m)
		default:
			out = append(out, m)
		}
	}
	if len(o.held) > 0 && empty {
		o.since = l.n.cfg.env.now()
	}
	if len(o.held) > 0 && !o.armed {
		o.armed = true
		o.timer.Reset(commitDelay)
	}
	if len(out) > 0 {
		l.n.transport.Send(out)
	}
}

// onlyCommit reports whether m tells a follower the commit index and nothing else.
func onlyCommit(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgApp && len(m.GetEntries()) == 0
}

// superseded reports whether a later message says the same.
func superseded(m *raftpb.Message, behind []*raftpb.Message) bool {
	return onlyCommit(m) && slices.ContainsFunc(behind, func(b *raftpb.Message) bool {
		return b.GetType() == raftpb.MsgApp && b.GetTo() == m.GetTo() && b.GetTerm() == m.GetTerm() && b.GetCommit() >= m.GetCommit()
	})
}

// mayDelay reports whether followers can wait for the news of what is committed: no write or
// membership change of theirs is in it, and all members are Pando.
func (l *loop) mayDelay(all []*raftpb.Message) bool {
	o := &l.outbox
	hold := !o.now && l.leading && l.compat.fewerMessages() && !l.compat.switching && l.membership.current == nil
	for _, m := range all {
		if m.GetType() != raftpb.MsgApp {
			continue
		}
		for len(o.awaited) > 0 && o.awaited[0] <= m.GetCommit() {
			o.awaited = o.awaited[1:]
			hold = false
		}
	}
	return hold
}

// sendDelayed has the delayed messages sent once they have waited long enough.
func (o *outbox) sendDelayed() {
	o.armed = false
	if len(o.held) == 0 {
		return
	}
	if left := commitDelay - o.n.cfg.env.now().Sub(o.since); left > 0 {
		o.armed = true
		o.timer.Reset(left)
		return
	}
	o.now = true
}

// hurryCommit notes that clients of a follower wait for these entries: the news that they are committed
// is not delayed.
func (o *outbox) hurryCommit(entries []*raftpb.Entry) {
	if n := len(entries); n > 0 {
		o.awaited = append(o.awaited, entries[n-1].GetIndex())
	}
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
	}
	for id, ok := range snapshots {
		if t := l.snapshots.transfers[id]; t != nil {
			select {
			case t.reported <- ok:
			default:
			}
		} else if !ok {
			l.rn.ReportSnapshot(id, etcdraft.SnapshotFailure)
		}
	}
}
