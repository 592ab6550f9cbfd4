// Package voters decides which members of a self-managed cluster vote. The others are read replicas.
//
// Next is a pure function from what the leader sees to one step: a promotion, a demotion, or
// nothing. The caller carries the step out and asks again, so that two memberships in a row differ
// by one voter and their majorities overlap. Next remembers nothing, and a new leader can go on
// wherever the last one stopped.
//
// The steps lead to an odd number of voters, as large as the policy and the members allow:
//
//   - Voters are added in pairs, because a fourth voter alone raises the quorum and survives no
//     more failures than three.
//   - A dead voter is demoted before its successor is promoted. In the other order the quorum would
//     depend on the successor for a moment.
//   - Nothing changes without a quorum, and the voters that answer are a quorum after each step.
//
// The steps also spread the votes as evenly over the sites as the ready replicas allow. To move a vote,
// Next promotes first, and only while all voters answer. The demotion follows from the rules above.
package voters

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// MaxMembers bounds a self-managed cluster, in which each member is connected to every other.
const MaxMembers = 32

// Policy is what the operator has asked for.
type Policy struct {
	Voters       int           // the most voters; an odd number
	ReplaceAfter time.Duration // the silence after which a replica takes a voter's place
}

// Member is a member as the leader sees it. Learners that must never vote are left out.
type Member struct {
	ID    uint64
	Votes bool
	Site  string // the members without one form a site together
	// Silence is how long the member has not answered this leader; 0 if it answers.
	Silence time.Duration
	// Ready: a replica that keeps up with the log, or a voter that could lead.
	Ready bool
}

// Cluster is what the leader sees. The leader is one of the voters.
type Cluster struct {
	Leader  uint64
	Members []Member
	// Unchanged is the time since the voters last changed, or since the leader's election.
	Unchanged time.Duration
	// Grace is how long an even number of voters stays, in case another member is about to join.
	Grace time.Duration
}

// Action is what a step does to a member.
type Action int

const (
	// Nothing leaves the voters as they are.
	Nothing Action = iota
	// Promote makes a replica a voter.
	Promote
	// Demote makes a voter a replica.
	Demote
)

// Step is one change of the voters.
type Step struct {
	Action Action
	Member uint64
	Reason string // for the log
}

// Next returns the next step. The order of the members does not matter.
func Next(p Policy, c Cluster) Step {
	t := count(c)
	if t.answering <= t.voters/2 {
		return Step{}
	}
	even := t.voters%2 == 0
	switch {
	case t.voters > max(p.Voters, 1):
		return Step{Demote, t.weakest.ID, "there are more voters than asked for"}
	case even && len(t.ready) > 0: // the quorum stays the same
		return Step{Promote, t.ready[0].ID, "the number of voters becomes odd"}
	case even && c.Unchanged >= c.Grace && (!t.catchingUp || c.Unchanged >= p.ReplaceAfter):
		return Step{Demote, t.weakest.ID, "the number of voters is even, and no replica is ready"}
	case even:
		return Step{}
	case t.weakest.Silence > 0 && t.weakest.Silence >= p.ReplaceAfter && len(t.ready) > 0:
		return Step{Demote, t.weakest.ID, "it is silent, and a replica can take its place"}
	case t.voters+2 <= p.Voters && len(t.ready) >= 2 && t.mayGrow():
		return Step{Promote, t.ready[0].ID, "two replicas are ready to vote"}
	case t.answering == t.voters && t.uneven():
		return Step{Promote, t.ready[0].ID, "its site has too few votes"}
	}
	return Step{}
}

// tally sums up the members.
type tally struct {
	voters      int
	answering   int            // of the voters
	votersAt    map[string]int // by site
	answeringAt map[string]int // likewise
	weakest     Member         // the voter that would be missed least; never the leader
	ready       []Member       // replicas, in the order in which they would be promoted
	catchingUp  bool           // a replica answers and is not ready
}

func count(c Cluster) tally {
	t := tally{votersAt: map[string]int{}, answeringAt: map[string]int{}}
	for _, m := range c.Members {
		switch {
		case m.Votes:
			t.voters++
			t.votersAt[m.site()]++
			if m.Silence == 0 {
				t.answering++
				t.answeringAt[m.site()]++
			}
		case m.Silence > 0:
		case m.Ready:
			t.ready = append(t.ready, m)
		default:
			t.catchingUp = true
		}
	}
	for _, m := range c.Members {
		if m.Votes && m.ID != c.Leader && (t.weakest.ID == 0 || t.weaker(m, t.weakest)) {
			t.weakest = m
		}
	}
	slices.SortFunc(t.ready, func(a, b Member) int {
		return cmp.Or(cmp.Compare(t.answeringAt[a.site()], t.answeringAt[b.site()]), cmp.Compare(a.ID, b.ID))
	})
	return t
}

// weaker reports whether a should lose its vote before b.
func (t tally) weaker(a, b Member) bool {
	switch {
	case a.Silence != b.Silence:
		return a.Silence > b.Silence
	case a.Ready != b.Ready:
		return b.Ready
	case t.votersAt[a.site()] != t.votersAt[b.site()]:
		return t.votersAt[a.site()] > t.votersAt[b.site()]
	}
	return a.ID > b.ID
}

// uneven reports whether a site has two voters more than the site of the first ready replica.
func (t tally) uneven() bool {
	if len(t.ready) == 0 {
		return false
	}
	return slices.Max(slices.Collect(maps.Values(t.votersAt))) >= t.votersAt[t.ready[0].site()]+2
}

// mayGrow reports whether the quorum may rise by one: the present voters must reach it without the
// new one. A lone voter cannot, and has no other way to become three.
func (t tally) mayGrow() bool { return t.voters == 1 || t.answering > (t.voters+1)/2 }
