package raft

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// commitDelay is how long followers may wait for the news that entries are committed, if no client
// of theirs waits for it. Under load the next append carries the news, which saves a message to
// each follower.
const commitDelay = 2 * time.Millisecond

// outbox holds messages to other members until the end of a round.
type outbox struct {
	*view
	transport Transport

	messages  []*raftpb.Message // sent at the end of a round
	held      []*raftpb.Message // a leader's that only tell what is committed, the last one for each follower
	since     time.Time         // when the first of them was held
	awaited   []uint64          // the last entries of batches that came from followers, until they are told
	forwarded bool              // the batch that was stepped last is such a batch

	timer timer // calls sendDelayed
	armed bool  // it will
	now   bool  // nothing is held any longer

	lastAck ack // of this follower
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

// flush sends the messages, but may delay those that only say what is committed. It
// delays none while a membership change is under way.
func (o *outbox) flush(changing bool) {
	if len(o.messages) == 0 && !o.now {
		return
	}
	all, empty := append(o.held, o.messages...), len(o.held) == 0
	hold := o.mayDelay(all) && !changing
	o.messages, o.held, o.now = nil, nil, false
	var out []*raftpb.Message
	for i, m := range all {
		switch {
		case superseded(m, all[i+1:]):
		case hold && onlyCommit(m):
			o.fired("delayed commit")
			o.held = append(o.held, m)
		default:
			out = append(out, m)
		}
	}
	if len(o.held) > 0 && empty {
		o.since = o.cfg.env.now()
	}
	if len(o.held) > 0 && !o.armed {
		o.armed = true
		o.timer.Reset(commitDelay)
	}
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

// mayDelay reports whether followers can wait for the news of what is committed: no write
// of theirs is in it, and all members are Pando.
func (o *outbox) mayDelay(all []*raftpb.Message) bool {
	hold := !o.now && o.leading && o.compat.fewerMessages() && !o.compat.switching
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
	if left := commitDelay - o.cfg.env.now().Sub(o.since); left > 0 {
		o.armed = true
		o.timer.Reset(left)
		return
	}
	o.now = true
}

// sendStock sends a MsgProp to the leader as etcd does.
func (o *outbox) sendStock(ents []*raftpb.Entry) {
	id, to := o.self, o.leader
	o.add(&raftpb.Message{Type: raftpb.MsgProp.Enum(), From: &id, To: &to, Entries: ents})
}

// hurryCommit notes that clients of a follower wait for the batch that is being stepped. The news of
// its commit is not delayed.
func (o *outbox) hurryCommit() { o.forwarded = true }

// noteAppended is called with the last index of each batch that the library appends.
func (o *outbox) noteAppended(last uint64) {
	if o.forwarded {
		o.awaited, o.forwarded = append(o.awaited, last), false
	}
}

func (o *outbox) leaderChanged() { o.held, o.awaited, o.forwarded = nil, nil, false }
