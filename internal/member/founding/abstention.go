package founding

import (
	"sync/atomic"

	"pando/internal/network/admission"
	"pando/store"
)

// HadLeader reports whether a state contains an entry of any leader.
func HadLeader(v *store.View) bool { return v.RaftTerm > admission.BootstrapTerm }

// Abstention applies admission.Abstention while the member is blank. Any goroutine may call its methods.
type Abstention struct {
	admission.Abstention
	Mark *Mark

	metMarked atomic.Bool
}

// FoundingMark is what the transport compares with each peer's.
func (a *Abstention) FoundingMark() string { return a.Mark.String() }

// MetMarked is called by the transport when a peer shows a mark, while this member has none.
func (a *Abstention) MetMarked(uint64) { a.metMarked.Store(true) }

// MayBelongTo reports whether this member's cluster can be the one that a disk with the given mark
// is from. A disk without a mark can be from any cluster.
func (a *Abstention) MayBelongTo(mark string) bool {
	own := a.Mark.String()
	awaitsMark := own == "" && a.metMarked.Load()
	return mark == "" || mark == own || awaitsMark
}

// Opposes is raft.Config.Opposes.
func (a *Abstention) Opposes(candidate, lastTerm uint64) bool {
	marked := a.Mark.String() != "" || a.metMarked.Load()
	return a.Mark.Blank() && !a.Supports(admission.Candidate{ID: candidate, LastTerm: lastTerm}, marked)
}
