package store

import (
	"encoding/json"
	"strings"

	"pando/tree"
)

// This file has the entries that etcd 3 applies differently from etcd 2.3. They must take the same
// indexes here: otherwise a later write with prevIndex, which etcd acknowledged, fails in the replay.

// ApplyEtcd3Member is ApplyMember with etcd 3's learners. etcd marks a learner in the tree, has one
// at a time, and takes an index for its promotion. Only the apply goroutine calls it.
func (s *Store) ApplyEtcd3Member(c MemberChange) (valid bool) {
	var marks struct{ IsLearner, IsPromote bool }
	_ = json.Unmarshal(c.Context, &marks) // ApplyMember refuses a context that is not JSON
	now := s.cluster()
	urls, isLearner := now.learners[c.ID]
	switch {
	case c.Kind == UpdateMember:
		marks.IsLearner = isLearner && !strings.HasPrefix(now.version, "3.4.") // 3.4 loses the mark
	case marks.IsPromote:
		return isLearner && s.setPeerURLs(c.ID, urls, true)
	case marks.IsLearner && len(now.learners) > 0 && !now.withoutV2(): // 3.6 can allow more
		return false
	}
	valid = s.ApplyMember(c)
	if valid && marks.IsLearner {
		s.markLearner(c.ID, true)
	}
	return valid
}

// MarkVoters removes etcd's mark from learners that Pando has promoted. It takes no index. Only the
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
	path := membersPath + "/" + formatID(id) + "/" + raftAttribute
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
	if c.PrevExist == nil || !*c.PrevExist || c.Val != "" || c.Method != MethodPut || c.compares() {
		return false
	}
	path := cleanPath(c.Path)
	n, missing := s.find(path)
	return missing == nil && n.Dir() && !readOnly(path) && strings.HasPrefix(s.ClusterVersion(), "3.5.")
}

// withoutV2 reports whether the cluster's version is 3.6 or later, which has no v2 API.
func (c *cluster) withoutV2() bool { return c.version >= "3.6." }

// AlignIndex gives all members of a cluster that came from etcd 3.6 or later the same index. Those
// versions build a new tree for each snapshot, so each member has counted differently. It does
// nothing once there are v2 keys, or while a member runs a release that would not do the same. The
// apply goroutine calls it when a member has published its level, with the index of that entry.
func (s *Store) AlignIndex(raftIndex uint64) {
	now := s.cluster()
	if keys, _ := s.tree.Lookup(keysPrefix); !now.withoutV2() || now.lastLevel < LevelChecked || keys.Len() > 0 {
		return
	}
	for _, m := range now.members {
		if m.Pando > LevelEtcd && m.Pando < LevelChecked {
			return
		}
	}
	// An entry of etcd takes two indexes at most. The margin covers the records of a new tree.
	if aligned := 2*raftIndex + 100; aligned > s.index {
		s.install(restored{tree: s.tree, due: s.due, index: aligned, v3: s.v3, shares: s.shares, stats: s.stats.load()})
	}
}

// PublishedLevel returns the level that a member publishes with a command. ok is false for any other
// command.
func PublishedLevel(c *Command) (level int, ok bool) {
	if !strings.HasPrefix(c.Path, membersPath) || !strings.HasSuffix(c.Path, "/"+attributes) {
		return 0, false
	}
	var a memberAttributes
	err := json.Unmarshal([]byte(c.Val), &a)
	return a.Pando, err == nil
}
