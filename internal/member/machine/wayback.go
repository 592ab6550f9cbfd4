package machine

import (
	"path"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"pando/raft"
	"pando/store"
	"pando/store/txn"
)

// etcd 3 replays some entries with another result, and says nothing. It knows no shares, and 3.5
// refuses the update of a directory. Its v2 index then falls behind, and every later write with a
// prevIndex fails, in any directory. So etcd is locked out before such an entry reaches the log,
// until a snapshot at a clean stop covers it.
//
// Without a database no etcd 3 can start from a snapshot, and 3.4 has to stay able to start from
// the log. There the log itself keeps out 3.5 alone, until a clean stop with a database.
//
// No etcd knows transactions. They need no database, so they lock out etcd 2.3 as well.
//
// etcd 3 panics over the entries by which Pando promotes or demotes a member. As a leader it would
// first commit them, and so take the other members down with it.

// Lockout keeps etcd from starting on the data directory. Any goroutine may call its methods.
type Lockout interface {
	// Begin returns when etcd is locked out. Further calls cost nothing.
	Begin()
	// Holds reports whether Begin has succeeded.
	Holds() bool
}

// noLockout is for tools, which write no log.
type noLockout struct{}

func (noLockout) Begin()      {}
func (noLockout) Holds() bool { return true }

// noteUnportable comes before an entry is applied. It sees the entry's real effect, and also the
// entries that an earlier release has logged.
func (m *Machine) noteUnportable(index uint64, e *Entry) {
	updates := m.store.UpdatesDirectory(&e.Command) && !m.besideEtcd3() // there it is applied as etcd does
	if updates {
		m.updatedDirectory = true
		m.loggedUpdate.Store(true)
	}
	if e.Kind == Txn {
		m.options.LockoutEtcd2.Begin()
	}
	opens := e.Kind == OpenV3
	if e.Kind == Txn || e.Kind == Sharing || m.share.Active() || updates && m.v3State.IsOpen() || opens && m.updatedDirectory {
		m.options.Lockout.Begin()
		m.lastUnportable.Store(index)
	}
	// etcd 3.5 serves no v3 if the first cluster version that it reads is 2.3. That loses nothing.
	if opens || e.Command.Path == "/0/version" && m.v3State.IsOpen() {
		m.lastUnportable.Store(index)
	}
}

// LastUnportable is the index of the last applied entry that etcd 3 must not replay; 0 if there was
// none since the start. Any goroutine may call it.
func (m *Machine) LastUnportable() uint64 {
	if v := m.store.View(); store.WithoutV2(v.ClusterVersion()) { // etcd 3.6 and later end at v2 entries
		return v.RaftIndex
	}
	return m.lastUnportable.Load()
}

// WillLog implements raft.StateMachine. Other members may apply an entry that this one has only logged.
func (m *Machine) WillLog(e *raftpb.Entry) {
	if txn.Is(e.GetData()) {
		m.options.LockoutEtcd2.Begin()
		m.options.Lockout.Begin()
	}
	if m.options.Lockout.Holds() {
		return
	}
	switch shares, updates := m.foresee(e); {
	case shares || updates && m.v3State.IsOpen() || changesVote(e):
		m.options.Lockout.Begin()
	case updates:
		m.loggedUpdate.Store(true)
	}
}

// BarsEtcd35 implements raft.StateMachine.
func (m *Machine) BarsEtcd35() bool { return m.loggedUpdate.Load() && !m.v3State.IsOpen() }

// MayBeUnportable judges an entry that is not applied yet, by the published state. Any goroutine
// may call it.
func (m *Machine) MayBeUnportable(logged *raftpb.Entry) bool {
	shares, updates := m.foresee(logged)
	return txn.Is(logged.GetData()) || shares || updates && m.v3State.IsOpen() || changesVote(logged)
}

// changesVote reports whether an entry is a promotion or a demotion in Pando's form.
func changesVote(e *raftpb.Entry) bool {
	if e.GetType() != raftpb.EntryConfChange {
		return false
	}
	var cc raftpb.ConfChange
	return proto.Unmarshal(e.GetData(), &cc) == nil && len(cc.GetContext()) == 0 &&
		(cc.GetType() == raft.AddVoter || cc.GetType() == raft.AddLearner)
}

// noteVotes is noteUnportable for a change of the membership. A new learner counts too, because etcd
// before 3.4 panics over that entry.
func (m *Machine) noteVotes(index uint64, before, now *raftpb.ConfState) {
	wasLearner := func(id uint64) bool { return slices.Contains(before.GetLearners(), id) }
	promoted := slices.ContainsFunc(now.GetVoters(), wasLearner)
	if promoted || len(now.GetLearners()) > len(before.GetLearners()) {
		m.lastUnportable.Store(index)
	}
}

// Restricted tells raft which entries etcd and earlier releases must not get. Any goroutine may call it.
func (*Machine) Restricted(data []byte) bool { return txn.Is(data) }

// foresee reports whether an entry may concern a share, and whether it may update a directory.
func (m *Machine) foresee(logged *raftpb.Entry) (shares, updates bool) {
	c, err := store.UnmarshalShared(logged.GetData())
	switch {
	case logged.GetType() != raftpb.EntryNormal:
		return false, false
	case err != nil:
		return m.share.Any() && m.v3.MayWriteShared(logged.GetData()), false
	case c.Method == store.MethodPando, c.Method == store.MethodShareStep:
		return true, false
	case c.Method == store.MethodSync:
		return c.Time != 0 && m.share.Any(), false // shared keys may expire
	}
	return m.share.Any() && m.share.Published().MayChange(&c), m.mayUpdateDirectory(&c)
}

func (m *Machine) mayUpdateDirectory(c *store.Command) bool {
	if c.Method != store.MethodPut || c.PrevExist == nil || !*c.PrevExist || c.Val != "" {
		return false
	}
	n, missing := m.store.View().Lookup(path.Clean(c.Path))
	return (c.Dir || missing == nil && n.Dir()) && !m.store.View().BesideEtcd3()
}
