package admission

import (
	"slices"
	"sync"
)

// Witness is what one member says in a roll call.
type Witness struct {
	ID       uint64
	Blank    bool     // its data directory has never caught up
	Followed bool     // its state shows that the cluster has had a leader
	Listed   []uint64 // the members that it knows
	Started  []uint64 // those of them that have run, as far as it knows
}

// RollCall is what a blank member has heard from the other members.
type RollCall struct {
	Self   Witness
	Peers  []Witness // the members that have responded, once each
	Voters []uint64  // by the blank member's own log
}

// anybody reports whether something holds for the blank member or for a peer that has responded.
func (c RollCall) anybody(holds func(Witness) bool) bool {
	return holds(c.Self) || slices.ContainsFunc(c.Peers, holds)
}

func (c RollCall) silent(id uint64) bool {
	return !c.anybody(func(w Witness) bool { return w.ID == id })
}

// lostData reports whether a member is blank although its ID has run before.
func (c RollCall) lostData(member Witness) bool {
	return member.Blank && c.anybody(func(w Witness) bool { return slices.Contains(w.Started, member.ID) })
}

// onlySurvivor returns the member that alone has kept its data, or 0. A silent member may have data
// too, also if the blank member's partial log does not name it.
func (c RollCall) onlySurvivor() uint64 {
	survivors := slices.DeleteFunc(slices.Clone(c.Peers), func(w Witness) bool { return !w.Followed || c.lostData(w) })
	incomplete := c.anybody(func(w Witness) bool { return slices.ContainsFunc(w.Listed, c.silent) })
	if incomplete || len(survivors) != 1 {
		return 0
	}
	return survivors[0].ID
}

// Candidate is a member that wants to be elected.
type Candidate struct {
	ID       uint64
	LastTerm uint64 // of the last entry in its log
}

// BootstrapTerm is the term of the entries that add a cluster's first members. Every leader has a later term.
const BootstrapTerm = 1

// Abstention decides which candidates a blank member supports, including the member itself.
//
// A blank member may have lost its disk, and with it writes that only one other member still has. Its
// vote could then elect a leader without those writes. So the member supports nobody, unless it has
// one of three grounds:
//
//   - The cluster is new: the candidate has never had a leader, and no member is known to have had one.
//   - The member's ID is new: the candidate has answered a roll call, and no answer has shown that
//     the ID has run. For its own campaign, the member needs the answers of a quorum.
//   - The candidate has the only data that is left.
//
// Any goroutine may call the methods.
type Abstention struct {
	mu        sync.Mutex
	hadLeader bool            // some member has had a leader
	ranBefore bool            // this member's ID has run before
	answered  map[uint64]bool // by candidate
	survivor  uint64
}

// Hear draws the conclusions from a roll call. It reports whether the member has lost its data and
// supports nobody.
func (a *Abstention) Hear(c RollCall) (staysOut bool) {
	if !c.Self.Blank {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.hadLeader = a.hadLeader || c.anybody(func(w Witness) bool { return w.Followed })
	a.ranBefore = a.ranBefore || c.lostData(c.Self)
	a.survivor = c.onlySurvivor()
	if a.answered == nil {
		a.answered = map[uint64]bool{}
	}
	for _, w := range c.Peers {
		a.answered[w.ID] = true
	}
	present := slices.DeleteFunc(slices.Clone(c.Voters), c.silent)
	if len(present) > len(c.Voters)/2 {
		a.answered[c.Self.ID] = true
	}
	return a.ranBefore && a.survivor == 0
}

// Supports reports whether the member may vote for a candidate. marked says that the member has seen
// the mark of the cluster's founding, which only a leader makes.
func (a *Abstention) Supports(c Candidate, marked bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.ranBefore:
		return c.ID == a.survivor
	case c.LastTerm <= BootstrapTerm:
		return !a.hadLeader && !marked
	}
	return a.answered[c.ID]
}
