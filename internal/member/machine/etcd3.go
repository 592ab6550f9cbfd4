package machine

import (
	"bytes"

	"go.etcd.io/raft/v3/raftpb"

	"pando/internal/v3db"
	"pando/store"
	"pando/store/compat"
)

// Preview implements recovery.Previewer. Releases up to 1.0 replayed etcd 3's entries by the rules
// of etcd 2.3, and the writes that they acknowledged depend on the indexes that came of it. So
// everything before the last start of such a release is replayed their way.
func (m *Machine) Preview(entries []*raftpb.Entry) {
	for _, e := range entries {
		data := e.GetData()
		if !bytes.Contains(data[:min(len(data), pathWithin)], []byte(memberRecords)) {
			continue
		}
		c, _ := store.UnmarshalShared(data) // anything else publishes nothing
		if compat.StartsOldRules(&c) {
			m.oldRulesUntil = e.GetIndex()
		}
	}
}

// pathWithin is how many bytes of an encoded command hold the beginning of its path.
const pathWithin = 32

// oldRules reports whether etcd 3's entries are applied as releases up to 1.0 did. Only such a
// release sends them to a member that begins empty: this version sends a snapshot.
func (m *Machine) oldRules() bool { return m.oldRulesUntil > 0 || m.fromStart }

// besideEtcd3 reports whether an etcd 3 may apply the entry at hand, too, so that its rules count.
func (m *Machine) besideEtcd3() bool {
	beside, _ := m.store.BesideEtcd3()
	return beside && !m.oldRules()
}

// etcdRulesForV3 is besideEtcd3 for a v3 entry. A stopped move from etcd 3.2 or 3.3 has no mark, and
// keeps Pando's rules, because members of releases up to 1.8 apply the same entries by those rules.
func (m *Machine) etcdRulesForV3() bool {
	_, marked := m.store.BesideEtcd3()
	return m.besideEtcd3() && (marked || !compat.IsOldEtcd(m.store.ClusterVersion()))
}

// etcdSetsVersion is the entry by which etcd 3.6 sets the cluster's version.
const etcdSetsVersion = "cluster_version_set"

// applyClusterRequest writes the version or the attributes that etcd 3.6 has set into the tree. A
// member whose snapshot covers the entry has them there, too.
func (m *Machine) applyClusterRequest(index, term uint64, data []byte) error {
	r, err := v3db.Decode(data)
	if err != nil || m.oldRules() {
		return err
	}
	c := store.Command{Method: store.MethodPut, Path: "/0/version", Val: r.GetClusterVersionSet().GetVer()}
	if member := r.GetClusterMemberAttrSet(); member != nil {
		said := member.GetMemberAttributes()
		c = store.Attributes{Name: said.GetName(), ClientURLs: said.GetClientUrls()}.Publish(member.GetMember_ID())
	}
	m.store.Apply(index, term, c)
	return nil
}

// Provisional is the result of a write that etcd would not replay. It must not be acknowledged
// before a snapshot covers the entry, or going back to etcd would lose it and the writes after it.
type Provisional struct {
	Result store.Result
	Index  uint64 // of the entry
}

// updateDirectory applies a command that etcd 3.5 refuses.
func (m *Machine) updateDirectory(index, term uint64, c store.Command) any {
	if m.besideEtcd3() || !m.oldRules() && m.store.WrittenByEtcd() {
		m.joinBySnapshot.Store(true)
		const cause = "etcd 3.5 cannot change the TTL of a directory, and it may still be a member"
		return store.Result{Err: store.NewError(store.CodeRaftInternal, cause, 0)}
	}
	m.snapshotWanted = true
	return Provisional{m.store.Apply(index, term, c), index}
}

// SnapshotWanted implements raft.StateMachine.
func (m *Machine) SnapshotWanted() bool {
	wanted := m.memoryNeedsSnapshot() || m.snapshotWanted
	m.snapshotWanted = false
	return wanted
}

func (m *Machine) memoryNeedsSnapshot() bool {
	account := m.options.V3.Account
	return account != nil && account.NeedsSnapshot()
}
