package peer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Member is an entry of a member list. Only the lists of a repair have Votes and Standby.
type Member struct {
	ID         uint64   `json:"id"`
	Name       string   `json:"name,omitempty"` // "" until it has caught up for the first time
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs,omitempty"`
	Votes      bool     `json:"votes,omitempty"`
	Standby    bool     `json:"standby,omitempty"`
}

// Started reports whether the member has ever published its record.
func (m Member) Started() bool { return m.Name != "" || len(m.ClientURLs) > 0 }

// IsAt reports whether the member has exactly these peer URLs, in any order.
func (m Member) IsAt(urls []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(m.PeerURLs)), slices.Sorted(slices.Values(urls)))
}

func (m Member) String() string {
	return fmt.Sprintf("%s (%x)", cmp.Or(m.Name, strings.Join(m.PeerURLs, ",")), m.ID)
}

// Stranger is a caller whose raft messages a member has refused. It has only an ID and the peer URLs that it claims.
type Stranger struct {
	Member
	// OtherFounding says that the caller has shown the member's cluster ID with another mark.
	OtherFounding bool
}

// Place is what a cluster gives a member that joins or is repaired.
type Place struct {
	Cluster uint64   `json:"cluster"`
	Old     uint64   `json:"old"` // the ID that it replaces, or 0
	New     uint64   `json:"new"`
	Others  []Member `json:"others"`
}
