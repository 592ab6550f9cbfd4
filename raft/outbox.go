package raft

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// outbox holds messages to other members until the end of a round.
type outbox struct {
	*view
	transport Transport

	messages []*raftpb.Message // sent at the end of a round
	lastAck  ack               // of this follower
}

func (o *outbox) add(m *raftpb.Message) { o.messages = append(o.messages, m) }

// ack says how far a follower's log is that of its leader.
type ack struct{ to, term, index, tick uint64 }

// repeats reports whether m only repeats what the leader was told within this tick. A follower
// answers each message, also one that brings no entry. It is told again in the next tick, because
// messages get lost.
func (o *outbox) repeats(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgAppResp || m.GetReject() || !o.compat.fewerMessages() {
		return false
	}
	was := o.lastAck
	o.lastAck = ack{m.GetTo(), m.GetTerm(), m.GetIndex(), o.liveness.ticks}
	return o.lastAck == was
}

// flush sends the messages of this round, except those that a later message supersedes.
func (o *outbox) flush() {
	var out []*raftpb.Message
	for i, m := range o.messages {
		if !superseded(m, o.messages[i+1:]) {
			out = append(out, m)
		}
	}
	o.messages = nil
	if len(out) > 0 {
		o.transport.Send(out)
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

// sendStock sends a MsgProp to the leader as etcd does.
func (o *outbox) sendStock(ents []*raftpb.Entry) {
	id, to := o.self, o.leader
	o.add(&raftpb.Message{Type: raftpb.MsgProp.Enum(), From: &id, To: &to, Entries: ents})
}
