package store

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"

	"pando/tree"
)

// Where etcd keeps its own records (docs/dev/spec/data-directory.md, section 4).
const (
	membersName   = "members"
	removedName   = "removed_members"
	versionName   = "version"
	attributes    = "attributes"
	raftAttribute = "raftAttributes"
	enabledName   = "enabled"

	membersPath = clusterPrefix + "/" + membersName
	removedPath = clusterPrefix + "/" + removedName
)

// EnrollmentPath has the tokens and client certificates of a cluster that was made with --init.
const EnrollmentPath = clusterPrefix + "/enrollment"

// Member is what the tree knows of a member.
type Member struct {
	ID uint64
	// Name and ClientURLs are what the member published of itself; empty until it has.
	Name       string
	ClientURLs []string
	// PeerURLs are what it was added or updated with.
	PeerURLs []string
	// Pando is the level that a Pando member published; 0 for etcd.
	Pando int
	// Role is how it came into the cluster. It does not say whether it is a learner now: raft does.
	Role Role
	// Site and AvoidsLeadership are what the member published of its --site and --avoid-leadership.
	Site             string
	AvoidsLeadership bool
}

// Started reports whether the member has ever published its own record.
func (m Member) Started() bool { return m.Name != "" || len(m.ClientURLs) > 0 }

// Role says who promotes a member that was added as a learner.
type Role string

const (
	// RoleStandby is that of a learner that was asked for. It stays one until a client promotes it.
	RoleStandby Role = "standby"
	// RoleJoining is that of a member which the leader promotes by itself, until its next start.
	RoleJoining Role = "joining"
)

// memberRaftAttributes is the value of a member's raftAttributes.
type memberRaftAttributes struct {
	PeerURLs  []string `json:"peerURLs"`
	IsLearner bool     `json:"isLearner,omitempty"` // etcd 3's mark, and that of a standby
}

// cluster is what the records below /0 say.
type cluster struct {
	// records is the directory that was read.
	records *tree.Node
	members []Member
	removed map[uint64]bool
	version string
	marked  bool // see View.MarkedBesideEtcd3
	voting  Voting
	// learners has the peer URLs of the members that are marked as learners.
	learners map[uint64][]string

	level         int    // see View.Level
	lastPublished uint64 // the index at which a member last published its attributes
	lastLevel     int    // that member's level
}

// cluster reads the records as they are applied, published or not.
func (s *Store) cluster() *cluster {
	records, _ := s.find(clusterPrefix)
	if published := s.View().cluster; published.records == records {
		return published
	}
	return readCluster(records)
}

// readCluster reads the records; nil stands for none. Records that cannot be understood are passed over: whoever wrote
// them, a View has to exist.
func readCluster(records *tree.Node) *cluster {
	c := &cluster{records: records, removed: map[uint64]bool{}, learners: map[uint64][]string{}}
	if records == nil {
		return c
	}
	for n := range childrenOf(records, membersName) {
		m, isLearner, ok := readMember(n)
		if !ok {
			continue
		}
		c.members = append(c.members, m)
		if isLearner {
			c.learners[m.ID] = m.PeerURLs
		}
		if published := n.Child(attributes); published != nil {
			c.notePublished(m.Pando, published.Modified())
		}
	}
	slices.SortFunc(c.members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	for n := range childrenOf(records, removedName) {
		if id, ok := parseID(n.Name()); ok {
			c.removed[id] = true
		}
	}
	c.voting = readVoting(records)
	c.marked = records.Child(besideName) != nil
	if n := records.Child(versionName); n != nil {
		c.version = n.Value()
	}
	return c
}

// readMember reads the directory of a member. It is one if it has peer URLs.
func readMember(n *tree.Node) (m Member, isLearner, ok bool) {
	id, ok := parseID(n.Name())
	peer := n.Child(raftAttribute)
	var ra memberRaftAttributes
	if !ok || peer == nil || json.Unmarshal([]byte(peer.Value()), &ra) != nil {
		return Member{}, false, false
	}
	m = Member{ID: id, PeerURLs: ra.PeerURLs}
	if own := n.Child(attributes); own != nil {
		a, _ := parseAttributes(own.Value())
		m.Name, m.ClientURLs, m.Pando, m.Role = a.Name, a.ClientURLs, a.Pando, a.Role
		m.Site, m.AvoidsLeadership = a.Site, a.AvoidsLeadership
	}
	if ra.IsLearner {
		m.Role = RoleStandby
	}
	return m, ra.IsLearner, true
}

func childrenOf(n *tree.Node, name string) func(yield func(*tree.Node) bool) {
	if n = n.Child(name); n == nil {
		return func(func(*tree.Node) bool) {}
	}
	return n.Children()
}

// formatID is how IDs stand in paths: hexadecimal without leading zeros.
func formatID(id uint64) string { return strconv.FormatUint(id, 16) }

// parseID takes what formatID makes and nothing else, so that an ID has one record.
func parseID(s string) (uint64, bool) {
	id, err := strconv.ParseUint(s, 16, 64)
	return id, err == nil && s == formatID(id)
}
