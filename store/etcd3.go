package store

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"pando/tree"
)

// This file has the entries that etcd 3 applies differently from etcd 2.3. They must take the same
// indexes here: otherwise a later write with prevIndex, which etcd acknowledged, fails in the replay.

// ApplyEtcd3Member is ApplyMember with etcd 3's learners. etcd marks a learner in the tree, has one
// at a time, and takes an index for its promotion. Only the apply goroutine calls it.
func (s *Store) ApplyEtcd3Member(c MemberChange) (valid bool) {
	marks := c.marks()
	now := s.cluster()
	urls, isLearner := now.learners[c.ID]
	switch {
	case c.Kind == UpdateMember:
		marks.IsLearner = isLearner && !strings.HasPrefix(now.version, "3.4.") // 3.4 loses the mark
	case marks.IsPromote:
		return isLearner && s.setPeerURLs(c.ID, urls, true)
	case marks.IsLearner && len(now.learners) > 0 && !WithoutV2(now.version): // 3.6 can allow more
		return false
	}
	valid = s.ApplyMember(c)
	if valid && marks.IsLearner {
		s.markLearner(c.ID, true)
	}
	return valid
}

// memberMarks are what the context of a membership change says about a learner.
type memberMarks struct {
	IsLearner bool `json:"isLearner"`
	IsPromote bool `json:"isPromote,omitempty"`
	Standby   bool `json:"standby,omitempty"` // Pando wrote the entry
}

func (c *MemberChange) marks() (m memberMarks) {
	_ = json.Unmarshal(c.Context, &m) // ApplyMember refuses a context that is not JSON
	return m
}

// StandbyContext is the context that adds a standby or gives it other peer URLs. etcd 3 reads it as
// that of its own learner, and Pando 1.0 as that of any member.
func StandbyContext(id uint64, peerURLs []string) []byte {
	return memberContext(id, peerURLs, memberMarks{IsLearner: true, Standby: true})
}

func memberContext(id uint64, peerURLs []string, marks memberMarks) []byte {
	context, _ := json.Marshal(struct { // a number, strings and booleans
		ID       uint64   `json:"id"`
		PeerURLs []string `json:"peerURLs"`
		memberMarks
	}{id, peerURLs, marks})
	return context
}

// OfStandby reports whether StandbyContext made the context.
func (c *MemberChange) OfStandby() bool { return c.marks().Standby }

// ApplyStandby is ApplyMember for a change of a standby. It is valid whenever Pando 1.0 finds it so,
// also beside other learners. Only the apply goroutine calls it.
func (s *Store) ApplyStandby(c MemberChange) (valid bool) {
	if valid = s.ApplyMember(c); valid {
		s.markLearner(c.ID, true)
	}
	return valid
}

// MarkVoters removes the mark from learners that Pando has promoted. It takes no index. Only the
// apply goroutine calls it.
func (s *Store) MarkVoters(voters []uint64) {
	learners := s.cluster().learners
	for _, id := range voters {
		if _, marked := learners[id]; marked {
			s.markLearner(id, false)
		}
	}
}

// markLearner rewrites a member's raftAttributes in place.
func (s *Store) markLearner(id uint64, isLearner bool) {
	path := MemberPath(id) + "/" + raftAttribute
	n, missing := s.find(path)
	var a memberRaftAttributes
	if missing != nil || json.Unmarshal([]byte(n.Value()), &a) != nil {
		return
	}
	a.IsLearner = isLearner
	value, _ := json.Marshal(a) // strings and a boolean
	s.tree.PutFile(path, string(value), tree.Attr{Created: n.Created(), Modified: n.Modified()})
}

// Etcd35Refuses reports whether the cluster is one of etcd 3.5, and the command updates a directory.
// That version refuses it and takes no index. Only the apply goroutine calls it.
func (s *Store) Etcd35Refuses(c *Command) bool {
	return s.UpdatesDirectory(c) && strings.HasPrefix(s.ClusterVersion(), "3.5.")
}

// UpdatesDirectory reports whether a command changes the TTL of an existing directory. Only the
// apply goroutine calls it.
func (s *Store) UpdatesDirectory(c *Command) bool {
	if c.PrevExist == nil || !*c.PrevExist || c.Val != "" || c.Method != MethodPut || c.compares() {
		return false
	}
	path := cleanPath(c.Path)
	n, missing := s.find(path)
	return missing == nil && n.Dir() && !readOnly(path)
}

// WithoutV2 reports whether a cluster version is etcd 3.6 or later, which has no v2 API.
func WithoutV2(version string) bool {
	var major, minor int
	_, _ = fmt.Sscanf(version, "%d.%d", &major, &minor) // no version counts as an early one
	return major > 3 || major == 3 && minor >= 6
}

// AlignIndex gives all members the same index, if one asks for that in the attributes that it has
// just published with c. etcd 3.6 and later build a new tree for each snapshot, so each member has
// counted differently. Nothing happens once there are v2 keys, or while a member runs a release that
// would not do the same. Only the apply goroutine calls it.
func (s *Store) AlignIndex(raftIndex uint64, c *Command) (done bool) {
	asked, _ := parseAttributes(c.Val) // other text asks for nothing
	keys, _ := s.tree.Lookup(keysPrefix)
	earlier := func(m Member) bool { return m.Pando > LevelEtcd && m.Pando < LevelChecked }
	// An entry of etcd takes two indexes at most. The margin covers the records of a new tree.
	aligned := 2*raftIndex + 100
	if !asked.AlignIndex || keys.Len() > 0 || aligned <= s.index || slices.ContainsFunc(s.cluster().members, earlier) {
		return false
	}
	old := s.View()
	s.Publish(old.RaftIndex, old.RaftTerm)
	s.index, s.changesFrom = aligned, aligned+1
	v := s.newView(old.RaftIndex, old.RaftTerm)
	s.hub.Restore(nil, aligned, func() { s.view.Store(v) })
	return true
}

// PublishedLevel returns the level that a member publishes with a command. It is 0 for any other
// command, also for the placeholder of a member that has never started.
func PublishedLevel(c *Command) int {
	if c.PrevExist != nil || !strings.HasPrefix(c.Path, membersPath) || !strings.HasSuffix(c.Path, "/"+attributes) {
		return 0
	}
	a, _ := parseAttributes(c.Val)
	return a.Pando
}
