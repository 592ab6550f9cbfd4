package recovery

import (
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"pando/raft/wal"
)

// force makes a cluster of one out of the member whose log was replayed, if it
// was asked for: everything in the log is committed, also what no leader had told
// this member to be, and all others are removed. All of it is one batch of the log,
// which is there after a crash as a whole or not at all, and doing it again changes
// nothing. first is the data of entries that come before the removals (see etcdctl.go).
func (o *Opened) force(cfg Config, last uint64, first [][]byte) error {
	if cfg.ForceNewCluster == nil {
		return nil
	}
	m, err := o.membersAtTheEnd()
	if err != nil {
		return err
	}
	if m.removed[o.Metadata.NodeID] {
		return fmt.Errorf("%w: this member has been removed from its cluster, and a member that was removed cannot come back. "+
			"Force a new cluster on a member that was in it to the end", ErrDataDir)
	}
	changes := m.reduce(o.Metadata.NodeID, cfg.ForceNewCluster)
	if len(changes) == 0 && len(first) == 0 && o.State.Commit == last {
		return nil
	}
	if len(changes) > 0 && cfg.BeforeForce != nil {
		if err := cfg.BeforeForce(m.abandoned(o.Metadata)); err != nil {
			return err
		}
	}
	uncommitted := last - o.State.Commit
	state, ents := o.State, []wal.Entry(nil)
	if len(changes) > 0 {
		// A term that nobody wrote in before: the others may have entries of their
		// own at the same indexes.
		state.Term, state.Vote = state.Term+1, o.Metadata.NodeID
	}
	for _, data := range first {
		ents = append(ents, wal.Entry{Term: state.Term, Index: last + 1 + uint64(len(ents)), Data: data})
	}
	for _, cc := range changes {
		data, err := proto.Marshal(cc)
		if err != nil {
			return err
		}
		ents = append(ents, wal.Entry{Type: uint8(raftpb.EntryConfChange), Term: state.Term, Index: last + 1 + uint64(len(ents)), Data: data})
	}
	state.Commit = last + uint64(len(ents))
	if err := o.WAL.Append(wal.Batch{State: &state, Entries: ents, Sync: true}); err != nil {
		return err
	}
	var removed []string
	for _, id := range m.others(o.Metadata.NodeID) {
		removed = append(removed, hex(id))
	}
	cfg.Logger.Warn("forced a new cluster: this member continues alone with everything in its log",
		zap.Strings("removed", removed), zap.Uint64("entries not known to be committed", uncommitted))
	o.State, o.Entries = state, append(o.Entries, packed(ents)...)
	return nil
}

// roster is who is a member, as far as raft knows without the tree.
type roster struct {
	voters, learners, removed map[uint64]bool
	contexts                  map[uint64][]byte
}

// Abandoned is the cluster that Config.ForceNewCluster is about to leave, as of the end of the log.
type Abandoned struct {
	MemberID, ClusterID uint64
	Voters, Learners    []uint64
	// Contexts has the last Member.Context of each member that was added or updated after the snapshot.
	Contexts map[uint64][]byte
}

func (m *roster) abandoned(md wal.Metadata) Abandoned {
	return Abandoned{md.NodeID, md.ClusterID, slices.Sorted(maps.Keys(m.voters)), slices.Sorted(maps.Keys(m.learners)), m.contexts}
}

// membersAtTheEnd follows the membership from the snapshot through the whole log.
// A change that the tree will refuse counts here too; the removal that follows
// from it will be refused as well.
func (o *Opened) membersAtTheEnd() (*roster, error) {
	m := &roster{voters: map[uint64]bool{}, learners: map[uint64]bool{}, removed: map[uint64]bool{}, contexts: map[uint64][]byte{}}
	for _, id := range o.Members.GetVoters() {
		m.voters[id] = true
	}
	for _, id := range o.Members.GetLearners() {
		m.learners[id] = true
	}
	for _, e := range o.Entries {
		if e.GetType() != raftpb.EntryConfChange {
			continue
		}
		var cc raftpb.ConfChange
		if err := proto.Unmarshal(e.GetData(), &cc); err != nil {
			return nil, fmt.Errorf("log entry %d holds no readable membership change: %w", e.GetIndex(), err)
		}
		m.change(&cc)
	}
	return m, nil
}

func (m *roster) change(cc *raftpb.ConfChange) {
	id := cc.GetNodeId()
	if len(cc.GetContext()) > 0 {
		m.contexts[id] = cc.GetContext()
	}
	switch t := cc.GetType(); {
	case m.removed[id]: // it cannot come back
	case t == raftpb.ConfChangeAddNode:
		m.voters[id] = true
		delete(m.learners, id)
	case t == raftpb.ConfChangeAddLearnerNode && (!m.voters[id] || len(cc.GetContext()) == 0):
		m.learners[id] = true // without a context it demotes a voter
		delete(m.voters, id)
	case t == raftpb.ConfChangeRemoveNode:
		m.removed[id] = true
		delete(m.voters, id)
		delete(m.learners, id)
	}
}

// reduce returns the changes that leave self as the only voter. The others go
// first: one of them may have the peer URLs that self is added with.
func (m *roster) reduce(self uint64, context func(uint64) []byte) []*raftpb.ConfChange {
	var changes []*raftpb.ConfChange
	for _, id := range m.others(self) {
		changes = append(changes, &raftpb.ConfChange{Type: raftpb.ConfChangeRemoveNode.Enum(), NodeId: proto.Uint64(id)})
	}
	switch {
	case m.learners[self]: // the tree has it already; a change without a context is a promotion
		changes = append(changes, &raftpb.ConfChange{Type: raftpb.ConfChangeAddNode.Enum(), NodeId: proto.Uint64(self)})
	case !m.voters[self]:
		changes = append(changes, &raftpb.ConfChange{Type: raftpb.ConfChangeAddNode.Enum(), NodeId: proto.Uint64(self), Context: context(self)})
	}
	return changes
}

// others are all members but self, in ascending order.
func (m *roster) others(self uint64) []uint64 {
	all := maps.Clone(m.voters)
	maps.Copy(all, m.learners)
	delete(all, self)
	return slices.Sorted(maps.Keys(all))
}
