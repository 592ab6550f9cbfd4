// Package admission decides whose raft messages and whose responses a member takes. It does no I/O,
// so the transport and the simulated networks of the tests apply the same rule.
//
// A member takes the messages of the members that it knows. That is not enough for one that was
// away while others joined: the leader, or the only possible candidate, may be among those. So a
// member without a leader greets an unknown sender of its own cluster, and admits it if the reply
// fits. This is safe, because raft counts only the votes of the voters in a candidate's own log.
package admission

import "slices"

// Receiver is the member that decides.
type Receiver struct {
	Cluster, ID uint64
	Mark        string // of the cluster's founding; "" if the member has none
	Leaderless  bool
}

// Sender is what a request says about its origin, and what the receiver knows about that ID.
type Sender struct {
	Cluster, ID uint64
	Mark        string // etcd and releases before 1.2 show none
	Known       bool   // the receiver lists it, or has admitted it
	Removed     bool   // the receiver has applied its removal
}

// Verdict says what happens to a request. Only Accept lets it through.
type Verdict int

const (
	// Unknown refuses a sender that the receiver does not know. The leader will tell of any new member.
	Unknown Verdict = iota
	// Accept lets the request through.
	Accept
	// Greet has an unknown sender asked for its members. It becomes known if Continues holds.
	Greet
	// Removed tells the sender that it is no longer a member.
	Removed
	// OtherCluster refuses a sender with another cluster ID.
	OtherCluster
	// OtherFounding refuses a sender whose cluster was founded separately, under the same ID.
	OtherFounding
)

// Judge decides about one request.
func Judge(r Receiver, s Sender) Verdict {
	switch {
	case s.Cluster != r.Cluster:
		return OtherCluster
	case !SameFounding(r.Mark, s.Mark):
		return OtherFounding
	case s.Removed:
		return Removed
	case s.ID == 0 || s.ID == r.ID:
		return Unknown
	case s.Known:
		return Accept
	case r.Leaderless:
		return Greet
	}
	return Unknown
}

// SameFounding compares two marks. A member without a mark differs from nobody.
func SameFounding(a, b string) bool { return a == b || a == "" || b == "" }

// Continues reports whether the member list of an unknown sender can be a later state of the
// receiver's. removed reports whether the receiver has applied the removal of a member.
//
// A sender that lists itself has applied its own addition, which comes after all that the receiver
// has applied. If it still lists a removed member, the two logs have parted, as they do when one
// side is started with --force-new-cluster. Every candidate and every leader lists itself.
func Continues(listed []uint64, sender, receiver uint64, removed func(uint64) bool) bool {
	return slices.Contains(listed, sender) && slices.Contains(listed, receiver) &&
		!slices.ContainsFunc(listed, removed)
}
