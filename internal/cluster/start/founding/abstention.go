package founding

import (
	"sync/atomic"

	"go.etcd.io/raft/v3/raftpb"

	"pando/store"
)

// Blank reports whether a member has applied no entry of any leader. The first members are added in
// term 1, and the first leader has a later one.
func Blank(v *store.View) bool { return v.RaftTerm <= 1 }

// Abstention keeps a blank member out of elections once it has met a peer with a mark: the cluster is not
// new then, and the member may have lost its disk. Any goroutine may call its methods.
type Abstention struct {
	Mark  *Mark
	Store *store.Store

	markedPeer   atomic.Uint64
	votesAllowed atomic.Bool
}

// FoundingMark is what the transport compares with each peer's.
func (a *Abstention) FoundingMark() string { return a.Mark.String() }

// MetMarked is called by the transport when a peer shows a mark, while this member has none.
func (a *Abstention) MetMarked(id uint64) { a.markedPeer.Store(id) }

// FoundedPeer returns the last such peer while this member is blank, and otherwise 0. The member must not
// campaign while that peer is connected: a quorum has stored the mark, so only members that have lost
// their disks could elect this one.
func (a *Abstention) FoundedPeer() uint64 {
	if !Blank(a.Store.View()) {
		return 0
	}
	return a.markedPeer.Load()
}

// MayBelongTo reports whether this member's cluster can be the one that a disk with the given mark
// is from. A disk without a mark can be from any cluster.
func (a *Abstention) MayBelongTo(mark string) bool {
	own := a.Mark.String()
	awaitsMark := own == "" && a.markedPeer.Load() != 0
	return mark == "" || mark == own || awaitsMark
}

// AllowVotes says whether a roll call has shown that this member's vote can lose no write.
func (a *Abstention) AllowVotes(allowed bool) { a.votesAllowed.Store(allowed) }

// WithholdsVote reports whether m is a request for a vote that has to be dropped.
func (a *Abstention) WithholdsVote(m *raftpb.Message) bool {
	asks := m.GetType() == raftpb.MsgVote || m.GetType() == raftpb.MsgPreVote
	return asks && a.FoundedPeer() != 0 && !a.votesAllowed.Load()
}
