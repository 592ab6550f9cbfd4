package store

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pando/tree"
)

// MemberChangeKind says what a membership change does; the numbers are raft's types of conf changes.
type MemberChangeKind int

const (
	// AddMember adds a voter that is no learner yet.
	AddMember MemberChangeKind = iota
	// RemoveMember removes a voter or a learner; its ID cannot come back.
	RemoveMember
	// UpdateMember gives a member other peer URLs.
	UpdateMember
	// AddLearner adds a member that does not vote. For the tree it is AddMember.
	AddLearner
)

// MemberChange is a conf change as it stands in the log.
type MemberChange struct {
	Kind MemberChangeKind
	ID   uint64
	// Context is the member in JSON, {"id":1,"peerURLs":["http://…"],"name":"…"}; nothing for RemoveMember.
	Context []byte
}

// ApplyMember carries out a membership change on etcd's own records and says whether it is valid there: the
// rules are those of etcd 2.3.8 (docs/dev/spec/data-directory.md, section 3). An invalid one changes nothing and
// takes no index; raft has to pass over it as well. The promotion of a learner changes nothing in the tree and
// must not be given to ApplyMember, which would refuse it: only raft knows all learners. Only the
// apply goroutine calls it.
func (s *Store) ApplyMember(c MemberChange) (valid bool) {
	now := s.cluster()
	members, removed := now.members, now.removed
	known := slices.ContainsFunc(members, func(m Member) bool { return m.ID == c.ID })
	if c.ID == 0 || removed[c.ID] {
		return false
	}
	switch c.Kind {
	case AddMember, AddLearner:
		urls, ok := c.peerURLs(members)
		return ok && !known && s.setPeerURLs(c.ID, urls, false)
	case UpdateMember:
		urls, ok := c.peerURLs(members)
		return ok && known && s.setPeerURLs(c.ID, urls, true)
	case RemoveMember:
		return known && s.removeMember(c.ID)
	}
	return false
}

// ReplaceMembers makes the members of another cluster those of this one, for a backup that is restored. Nothing remembers the
// ones before: their IDs may come back.
func (s *Store) ReplaceMembers(added []MemberChange) error {
	for _, dir := range []string{membersPath, removedPath} {
		r := s.Apply(0, 0, Command{Method: MethodDelete, Path: dir, Dir: true, Recursive: true})
		if r.Err != nil && r.Err.Code != CodeKeyNotFound {
			return r.Err
		}
	}
	if _, marked := s.BesideEtcd3(); marked { // no etcd is among the new ones
		s.Apply(0, 0, UnmarkBesideEtcd3())
	}
	for _, c := range added {
		if !s.ApplyMember(c) {
			return fmt.Errorf("two members have the same peer URL: %s", c.Context)
		}
	}
	return nil
}

// Members are the members as they are now, published or not, and the directory of their records, which is another one
// when anything in it has changed. Only the apply goroutine calls it, and what it returns.
func (s *Store) Members() (records *tree.Node, members func() []Member) {
	records, _ = s.find(clusterPrefix)
	return records, func() []Member { return readCluster(records).members }
}

// RemovedMembers lists the IDs that cannot be used again, published or not. Only the apply goroutine calls it.
func (s *Store) RemovedMembers() []uint64 { return slices.Sorted(maps.Keys(s.cluster().removed)) }

// peerURLs reads the context. It is not ok if it belongs to another member, or if another member has one of the URLs.
func (c *MemberChange) peerURLs(members []Member) (urls []string, ok bool) {
	var context struct {
		ID uint64 `json:"id"`
		memberRaftAttributes
	}
	if json.Unmarshal(c.Context, &context) != nil || context.ID != c.ID {
		return nil, false
	}
	for _, m := range members {
		if m.ID == c.ID {
			continue
		}
		for _, url := range context.PeerURLs {
			if slices.Contains(m.PeerURLs, url) {
				return nil, false
			}
		}
	}
	return context.PeerURLs, true
}

// setPeerURLs writes a member's raftAttributes: one index.
func (s *Store) setPeerURLs(id uint64, urls []string, exists bool) bool {
	value, _ := json.Marshal(memberRaftAttributes{PeerURLs: urls}) // strings and a boolean
	path := MemberPath(id) + "/" + raftAttribute
	return s.Apply(0, 0, Command{Method: MethodPut, Path: path, Val: string(value), PrevExist: boolean(exists)}).Err == nil
}

// removeMember deletes the member's records and remembers its ID: two indexes.
func (s *Store) removeMember(id uint64) bool {
	gone := Command{Method: MethodDelete, Path: MemberPath(id), Dir: true, Recursive: true}
	tomb := Command{Method: MethodPut, Path: removedPath + "/" + formatID(id), PrevExist: boolean(false)}
	return s.Apply(0, 0, gone).Err == nil && s.Apply(0, 0, tomb).Err == nil
}

// ignoresAttributes says whether a command publishes attributes of a member that the cluster does not have. etcd 2.3.8
// passes over those of a removed member without taking an index; it does not survive those of one that it never knew,
// and attributes that are no JSON: these are passed over as well, so that etcd can read what Pando leaves behind.
// Only a plain PUT is looked at, and only below /0, where no client gets to.
func (s *Store) ignoresAttributes(c *Command) bool {
	if c.Method != MethodPut || c.PrevExist != nil || c.compares() {
		return false
	}
	rest, ok := strings.CutPrefix(c.Path, membersPath+"/")
	if !ok {
		return false
	}
	id, ok := strings.CutSuffix(rest, "/"+attributes)
	if !ok || strings.Contains(id, "/") {
		return false
	}
	_, understood := parseAttributes(c.Val)
	return !understood || !s.knows(id)
}

// knows says whether there is a member whose ID is written like this.
func (s *Store) knows(id string) bool {
	dir, missing := s.find(membersPath + "/" + id)
	if missing != nil {
		return false
	}
	_, _, ok := readMember(dir)
	return ok
}
