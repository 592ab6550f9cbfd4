package peer

import (
	"slices"

	"pando/internal/network/admission"
)

// GreetingPath takes a Greeting and answers with a Reply. Releases before 1.2 and etcd lack it.
const GreetingPath = "/pando/greeting"

// Identity is what a member's process says of itself.
type Identity struct {
	Cluster uint64 `json:"cluster"`
	Member  uint64 `json:"member"`
	// Mark is that of the cluster's founding, or "".
	Mark string `json:"mark,omitempty"`
	// Blank says that the data directory has never caught up. Releases before 1.5.0 do not report it.
	Blank bool `json:"blank,omitempty"`
	// Process is random. It tells two processes with one member ID apart.
	Process string `json:"process"`
	// URLs are where the peer port is now, and Listed says that the member list has them.
	URLs   []string `json:"urls"`
	Listed bool     `json:"listed"`
	// Active says that the process has passed the checks of its start, and may have taken writes.
	Active bool `json:"resumed"`
	// Index is the v2 index, and Applied that of the log. A refused start may raise only the latter.
	Index   uint64 `json:"index"`
	Applied uint64 `json:"applied"`
}

// SameCluster reports whether two members may believe each other. A member without a mark differs
// from nobody.
func (a Identity) SameCluster(b Identity) bool {
	return a.Cluster == b.Cluster && admission.SameFounding(a.Mark, b.Mark)
}

// IsTwin reports whether b is another process with the same member ID.
func (a Identity) IsTwin(b Identity) bool {
	return a.SameCluster(b) && a.Member == b.Member && a.Process != b.Process
}

// Sighting is a process and the URL at which it has answered.
type Sighting struct {
	Identity
	At string `json:"at"`
}

// Greeting introduces the asker.
type Greeting struct {
	Identity
	// CallBack asks the other to look for the asker's member ID before it replies.
	CallBack bool `json:"callBack,omitempty"`
	// SingleAt takes the place of URLs for a single server. 1.2.0 would end for the copy at those.
	SingleAt []string `json:"singleAt,omitempty"`
}

// Reply is what a peer port says. One that does not answer greetings gives only Cluster and Members.
type Reply struct {
	Sighting
	Leader  uint64   `json:"leader,omitempty"`
	Members []Member `json:"members,omitempty"`
	// Starting says that the other will answer greetings once its log is replayed.
	Starting bool `json:"-"`
	// CalledBack says that the other has looked for the asker's member ID. Found is what it saw.
	CalledBack bool       `json:"calledBack,omitempty"`
	Found      []Sighting `json:"found,omitempty"`
}

// Lists reports whether the reply has a member in its list.
func (r Reply) Lists(id uint64) bool {
	return slices.ContainsFunc(r.Members, func(m Member) bool { return m.ID == id })
}

// From reports whether a reply counts for a member. One that names no member counts by its URL.
func (r Reply) From(id uint64, urls []string) bool {
	return r.Member == id || r.Member == 0 && slices.Contains(urls, r.At)
}
