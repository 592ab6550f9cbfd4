package admission

import (
	"slices"
	"sync/atomic"
)

// Witness is what one member says in a roll call.
type Witness struct {
	ID       uint64
	Marked   bool     // it has the mark of the cluster's founding, so the cluster is not new
	Blank    bool     // its data directory has never caught up
	Started  []uint64 // the members that have run, as far as it knows
	Followed bool     // it has applied an entry of some leader
}

// RollCall is what a blank member has heard from the other members.
type RollCall struct {
	Self           Witness
	Peers          []Witness // the members that have responded, once each
	Others, Voters int       // the number of the other members, and of all voters
}

// lostData reports whether a member is blank although its ID has run before.
func (c RollCall) lostData(w Witness) bool {
	knows := func(witness Witness) bool { return witness.Marked && slices.Contains(witness.Started, w.ID) }
	return w.Blank && (knows(c.Self) || slices.ContainsFunc(c.Peers, knows))
}

// conclusive reports whether enough members have responded to take an unknown ID for a new ID. A new
// cluster may lose its leader before the others have applied the mark. Their quorum is then enough.
func (c RollCall) conclusive() bool {
	if slices.ContainsFunc(c.Peers, func(w Witness) bool { return w.Marked }) {
		return true
	}
	all := append([]Witness{c.Self}, c.Peers...)
	followed := slices.ContainsFunc(all, func(w Witness) bool { return w.Marked || w.Followed })
	known := slices.ContainsFunc(all, func(w Witness) bool { return slices.Contains(w.Started, c.Self.ID) })
	return len(all) > c.Voters/2 && followed && !known
}

// onlySurvivor returns the member that alone has kept its data, or 0. A silent member may have data too.
func (c RollCall) onlySurvivor() uint64 {
	survivors := slices.DeleteFunc(slices.Clone(c.Peers), func(w Witness) bool { return !w.Marked || c.lostData(w) })
	if len(c.Peers) < c.Others || len(survivors) != 1 {
		return 0
	}
	return survivors[0].ID
}

// Abstention decides which candidates a blank member supports in a cluster that is not new.
//
// If the member's ID has run before, the member may have acknowledged writes that only one other member
// still has. Its vote could then elect a leader without those writes. So the member supports nobody until
// a roll call shows that its ID is new, or that a single member has all the data that is left.
//
// Any goroutine may call the methods.
type Abstention struct {
	isNew, ranBefore atomic.Bool // ranBefore outweighs isNew
	survivor         atomic.Uint64
}

// Waive declares that the member's ID is new, without a roll call.
func (a *Abstention) Waive() { a.isNew.Store(true) }

// Hear draws the conclusions from a roll call. It reports whether the member has lost its data and
// supports nobody.
func (a *Abstention) Hear(c RollCall) (staysOut bool) {
	a.survivor.Store(c.onlySurvivor())
	if c.lostData(c.Self) {
		a.ranBefore.Store(true)
	} else if c.conclusive() {
		a.isNew.Store(true)
	}
	return c.Self.Blank && a.ranBefore.Load() && a.survivor.Load() == 0
}

// Supports reports whether the member may vote for a candidate, which may be the member itself.
func (a *Abstention) Supports(candidate uint64) bool {
	if a.ranBefore.Load() {
		return candidate == a.survivor.Load()
	}
	return a.isNew.Load()
}
