package founding

import (
	"sync/atomic"

	"go.etcd.io/raft/v3/raftpb"

	"pando/internal/cluster/admission"
	"pando/store"
)

// HadLeader reports whether a state contains an entry of any leader. The first members are added in
// term 1, and the first leader has a later term.
func HadLeader(v *store.View) bool { return v.RaftTerm > 1 }

// Abstention keeps a blank member out of elections once the member or a peer has a mark: the cluster is
// not new then, and the member may have lost its disk. Any goroutine may call its methods.
type Abstention struct {
	admission.Abstention
	Mark *Mark

	markedPeer atomic.Uint64
}

// FoundingMark is what the transport compares with each peer's.
func (a *Abstention) FoundingMark() string { return a.Mark.String() }

// MetMarked is called by the transport when a peer shows a mark, while this member has none.
func (a *Abstention) MetMarked(id uint64) { a.markedPeer.Store(id) }

// MarkedPeer returns the last peer that MetMarked was called for, or 0.
func (a *Abstention) MarkedPeer() uint64 { return a.markedPeer.Load() }

// MayBelongTo reports whether this member's cluster can be the one that a disk with the given mark
// is from. A disk without a mark can be from any cluster.
func (a *Abstention) MayBelongTo(mark string) bool {
	own := a.Mark.String()
	awaitsMark := own == "" && a.markedPeer.Load() != 0
	return mark == "" || mark == own || awaitsMark
}

// Opposes reports whether this member must not vote for a candidate, which may be the member itself.
func (a *Abstention) Opposes(candidate uint64) bool {
	founded := a.Mark.String() != "" || a.MarkedPeer() != 0
	return a.Mark.Blank() && founded && !a.Supports(candidate)
}

// WithholdsVote reports whether m is a request for a vote that has to be dropped.
func (a *Abstention) WithholdsVote(m *raftpb.Message) bool {
	asks := m.GetType() == raftpb.MsgVote || m.GetType() == raftpb.MsgPreVote
	return asks && a.Opposes(m.GetFrom())
}
