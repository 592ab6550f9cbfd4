package member

import (
	"slices"

	"pando/config"
	"pando/raft"
	"pando/store"
	"pando/store/compat"
)

// Record is this member in the member list. It is empty before the log has named the member.
func (m *Member) Record() store.Member {
	own, _ := m.View().Member(m.MemberID())
	return own
}

// ListedMembers returns the member list for clients. A founder has its name there before it has
// started, because scripts assume that a member without a name was added and is still joining.
func (m *Member) ListedMembers() []store.Member {
	all := slices.Clone(m.View().Members())
	for i, other := range all {
		if !other.Started() {
			all[i].Name = m.founderName(other, all)
		}
	}
	return all
}

// founderName returns "" for a member that was added later. The log also names founders that came
// from discovery, and the flags still name founders after a snapshot has replaced the log.
func (m *Member) founderName(other store.Member, all []store.Member) string {
	if name := m.Machine.LoggedName(other.ID); name != "" {
		return name
	}
	var ids []uint64
	for _, one := range all {
		ids = append(ids, one.ID)
	}
	// The IDs of a restored cluster do not follow from the flags. But a cluster's ID is a hash of its founders' IDs.
	onlyFounders := config.ClusterID(ids) == m.ClusterID()
	for _, founder := range m.Config.InitialCluster {
		sameID := config.MemberID(founder.PeerURLs, m.Config.Token) == other.ID
		if sameID || (onlyFounders && slices.Equal(founder.PeerURLs, other.PeerURLs)) {
			return founder.Name
		}
	}
	return ""
}

// Alone reports whether this member is the only one.
func (m *Member) Alone() bool {
	all := m.View().Members()
	return len(all) == 1 && all[0].ID == m.MemberID()
}

// IsLearner reports whether a member has no vote.
func (m *Member) IsLearner(id uint64) bool { return slices.Contains(m.Learners(), id) }

// IsStandby reports whether a member is a learner that waits for a client to promote it.
func (m *Member) IsStandby(id uint64) bool { return m.IsLearner(id) && m.Machine.Standby(id) }

// IsReplica reports whether a member is a read replica: a learner of a self-managed cluster, which
// serves clients like any follower.
func (m *Member) IsReplica(id uint64) bool {
	return m.Config.SelfManaged() && m.IsLearner(id) && !m.Machine.Standby(id)
}

// MemberRole is "replica" or "standby" for such a member, and otherwise "".
func (m *Member) MemberRole(id uint64) string {
	switch {
	case m.IsReplica(id):
		return "replica"
	case m.IsStandby(id):
		return "standby"
	}
	return ""
}

// PandoPeers lists the other members that run Pando.
func (m *Member) PandoPeers() (ids []uint64) {
	for _, other := range m.View().Members() {
		if other.ID != m.MemberID() && compat.IsPando(other) {
			ids = append(ids, other.ID)
		}
	}
	return ids
}

// EtcdRules reports whether the engine keeps to etcd's rules, because a voter may be an etcd.
func (m *Member) EtcdRules() bool { return m.Level() == 0 }

// NotPando names the members because of which the engine keeps to etcd's rules. It is nil if the
// engine does not.
func (m *Member) NotPando() []string {
	if m.Status().Rules > 0 {
		return nil
	}
	list := []string{}
	for _, other := range m.View().Members() {
		if !compat.IsPando(other) {
			list = append(list, describe(other))
		}
	}
	return list
}

// describe names a member for people.
func describe(m store.Member) string {
	switch id := raft.FormatID(m.ID); {
	case m.Name != "":
		return id + " (" + m.Name + ")"
	case len(m.ClientURLs) == 0:
		return id + " (not started yet)"
	default:
		return id
	}
}
