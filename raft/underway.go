package raft

import (
	"cmp"

	"go.etcd.io/raft/v3/raftpb"
)

// largeAppend is the size in bytes from which a needless copy of an append is worth avoiding.
const largeAppend = 16 << 10

// underWay keeps a leader from sending entries again while their first copy is on its way.
//
// The library repeats a probing append after each response to a heartbeat. It also repeats all
// unacknowledged entries when one message has overtaken another. On a narrow link, those copies
// would delay everything behind them.
type underWay struct {
	*view
	transport Transport
	sent      map[uint64]entrySpan // by follower
}

// entrySpan is the entries from first to last.
type entrySpan struct {
	first, last uint64
	carried     bool // by the transport, at the latest tick
}

// repeats reports whether m is a large append that begins with an entry which is under way.
// Otherwise the caller has to send m.
func (u *underWay) repeats(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgApp || entryBytes(m) < cmp.Or(u.cfg.largeAppend, largeAppend) {
		return false
	}
	next := entrySpan{first: m.GetIndex() + 1, last: m.GetIndex() + uint64(len(m.GetEntries()))}
	sent, known := u.sent[m.GetTo()]
	if known && next.first >= sent.first {
		if next.first <= sent.last {
			return true
		}
		next.first = sent.first
	}
	u.sent[m.GetTo()] = next
	return false
}

// release lets a follower's entries be sent again, unless the transport still carries some of them.
// Each sign of a loss calls it.
func (u *underWay) release(id uint64) {
	if !u.transport.Carries(id) {
		delete(u.sent, id)
	}
}

// expire is called at each tick, because entries and responses can be lost without a sign. Entries
// that were carried at the previous tick may have only just arrived, so they get one more tick.
func (u *underWay) expire() {
	for id, sent := range u.sent {
		carriedBefore := sent.carried
		sent.carried = u.transport.Carries(id)
		if sent.carried || carriedBefore {
			u.sent[id] = sent
		} else {
			delete(u.sent, id)
		}
	}
}

func (u *underWay) hear(m *raftpb.Message) {
	if m.GetType() == raftpb.MsgAppResp && m.GetReject() {
		u.release(m.GetFrom())
	}
}

func (u *underWay) leaderChanged() { clear(u.sent) }
