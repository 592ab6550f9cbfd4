package machine

import (
	"bytes"
	"encoding/json"

	"go.etcd.io/raft/v3/raftpb"

	"pando/raft"
	"pando/store"
	"pando/store/compat"
)

// ApplyConfChange writes a membership change into the tree, if it is valid there.
func (m *Machine) ApplyConfChange(cc *raftpb.ConfChange) bool {
	c := store.MemberChange{Kind: store.MemberChangeKind(cc.GetType()), ID: cc.GetNodeId(), Context: cc.GetContext()}
	valid := m.applyMember(c)
	if valid {
		m.witness.memberChanged(c)
		m.noteFounder(c)
	}
	return valid
}

// noteFounder keeps the name in a founder's entry. The entries of later members have no name.
func (m *Machine) noteFounder(c store.MemberChange) {
	var founder struct{ Name string }
	err := json.Unmarshal(c.Context, &founder)
	if err == nil && founder.Name != "" {
		m.founders.Store(c.ID, founder.Name)
	}
}

// LoggedName returns a founder's name if this process has applied the founder's entry, and otherwise
// "". Snapshots do not have these names. Any goroutine may call it.
func (m *Machine) LoggedName(id uint64) string {
	found, _ := m.founders.Load(id)
	name, _ := found.(string)
	return name
}

func (m *Machine) applyMember(c store.MemberChange) bool {
	if c.OfStandby() {
		m.snapshotWanted = true // etcd 3 would refuse a second learner in the log
		return m.store.ApplyStandby(c)
	}
	if m.oldRules() {
		return m.store.ApplyMember(c)
	}
	if bytes.Contains(c.Context, []byte(`"isLearner":true`)) {
		m.joinBySnapshot.Store(true)
	}
	return m.store.ApplyEtcd3Member(c)
}

// MembersAre implements raft.StateMachine.
func (m *Machine) MembersAre(index, term uint64, conf *raftpb.ConfState) {
	if m.conf == nil && m.store.View().RaftIndex < index {
		// A start has installed a snapshot. Without a quorum, no entry may come that publishes an index.
		m.store.Publish(index, term)
	}
	m.witness.membersAre(index, term, m.conf, conf)
	m.noteVotes(index, m.conf, conf)
	m.conf = conf
	m.store.MarkVoters(conf.GetVoters())
	m.saveMembers(index, term)
}

// Standby is raft.Roster.Standby.
func (m *Machine) Standby(learner uint64) bool {
	member, _ := m.store.View().Member(learner)
	return member.Role == store.RoleStandby
}

// applyAttributes applies the entry by which a member says who it is. Each start writes one.
func (m *Machine) applyAttributes(index, term uint64, c store.Command) store.Result {
	result := m.store.Apply(index, term, c)
	if compat.StartsFirstRelease(&c) {
		m.v3.ForgetCheckpoints(index)
	}
	if m.store.AlignIndex(index, &c) {
		m.snapshotWanted = true // no other program would replay that
	}
	if compat.Applied(m.store).IgnoresShares() {
		m.endShares()
	}
	m.saveMembers(index, term)
	if m.adopted && index > m.lastAtStart { // the next start need not guess, nor replay etcd's entries
		m.adopted, m.snapshotWanted = false, true
	}
	return result
}

// saveMembers keeps the member list in the database equal to that in the tree.
func (m *Machine) saveMembers(index, term uint64) {
	if _, members := m.store.Members(); len(m.conf.GetVoters()) > 0 {
		m.v3.SaveMembers(index, term, members(), m.store.RemovedMembers(), m.conf)
	}
}

// Levels returns the levels that members have published (see raft.Levels).
func (m *Machine) Levels() raft.Levels {
	records, members := m.store.Members()
	if m.levels == nil || records != m.members {
		m.members, m.levels = records, raft.Levels{}
		beside, marked := m.store.BesideEtcd3()
		for _, member := range members() {
			if marked || beside && !compat.IsPando(member) { // an etcd may be back before the log says so
				m.levels[member.ID] = raft.MaybeEtcd3
			} else if compat.IsPando(member) {
				m.levels[member.ID] = member.Pando
			}
		}
	}
	return m.levels
}
