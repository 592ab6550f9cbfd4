// Package rules says whether a repair may begin. It has pure functions, which the server and
// raft's simulation both call. If in doubt, they change nothing and say whom they wait for.
//
//	rules.go     what the members tell each other
//	next.go      Next: what a damaged or empty member does about the others' answers
//	judge.go     Judge: whether the leader replaces it
//	diagnose.go  what the answers say about a removal, and about a cluster that cannot heal
package rules

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"pando/internal/network/peer"
)

// Request is how a member asks to be replaced. What its files do not tell is zero.
type Request struct {
	Cluster uint64 `json:"cluster,omitempty"`
	Mark    string `json:"mark,omitempty"` // of the founding
	Old     uint64 `json:"old,omitempty"`
	// New is random, and only the asking process knows it. So no other log has had this ID.
	New      uint64   `json:"new"`
	Name     string   `json:"name"`
	PeerURLs []string `json:"peerURLs"`
	// Empty says that the member has no data that the others could lack.
	Empty bool `json:"empty,omitempty"`
	// Voting says that it is quarantined and still runs under Old. It asks again once it has stopped.
	Voting bool `json:"voting,omitempty"`
	// Destination is where a self-managed member is now. It counts with the Secret of a valid token.
	Destination []string `json:"destination,omitempty"`
	Secret      []byte   `json:"secret,omitempty"`
}

// Status is what a peer port says of itself.
type Status struct {
	At    string `json:"-"` // the URL that was asked
	Older bool   `json:"-"` // it is an etcd, or a release without repairs

	// These are zero unless a log is open.
	Cluster uint64        `json:"cluster,omitempty"`
	Mark    string        `json:"mark,omitempty"`
	Member  uint64        `json:"member,omitempty"`
	Leads   bool          `json:"leads,omitempty"`
	Members []peer.Member `json:"members,omitempty"`
	Applied uint64        `json:"applied,omitempty"`
	// Successors has the new ID for each one that a repair has replaced, or has begun to.
	Successors  map[uint64]uint64 `json:"successors,omitempty"`
	Quarantined bool              `json:"quarantined,omitempty"`

	// Asks is the digest of the process's Request, if it has one.
	Asks string `json:"asks,omitempty"`
	// Blank is the random name of a directory that has never had a log.
	Blank string `json:"blank,omitempty"`
	// FoundedOn are the blank directories on whose answers this member has founded its cluster.
	FoundedOn []string `json:"foundedOn,omitempty"`
}

// belongsTo reports whether nothing shows that the status is of another cluster.
func (s Status) belongsTo(cluster uint64, mark string) bool {
	return agree(s.Cluster, cluster) && agree(s.Mark, mark)
}

// agree reports whether two values are equal, or one is unknown.
func agree[T comparable](a, b T) bool { return cmp.Or(a, b) == cmp.Or(b, a) }

func voters(members []peer.Member) []peer.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m peer.Member) bool { return !m.Votes })
}

// Vacancy is in the log from before a member's removal until its successor has caught up. It tells a
// repair that was cut short from a removal by the operator.
type Vacancy struct {
	Old   peer.Member `json:"old"`
	New   uint64      `json:"new"`
	Since time.Time   `json:"since"`
}

// Action is what happens next.
type Action string

// The actions.
const (
	Wait          Action = "wait"
	Unreached     Action = "unreached" // Wait, because the member's peer URLs do not lead to it
	Refuse        Action = "refuse"    // asking again would not help
	WithoutRepair Action = "legacy"    // start as without --repair
	Found         Action = "found"     // of Next: a new cluster
	Ask           Action = "ask"       // of Next: the leader
	Replace       Action = "replace"   // of Judge
)

// Ruling is an action and its reason.
type Ruling struct {
	Action Action `json:"action"`
	Reason string `json:"reason,omitempty"`

	Leader  string  `json:"-"` // the URL to Ask
	Remove  uint64  `json:"-"` // the member to Replace; 0 if it is gone already
	Vacancy Vacancy `json:"-"` // the record of that
}

// Because returns the action with a reason.
func (a Action) Because(format string, args ...any) Ruling {
	return Ruling{Action: a, Reason: fmt.Sprintf(format, args...)}
}
