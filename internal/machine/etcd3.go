package machine

import (
	"bytes"

	"go.etcd.io/raft/v3/raftpb"

	"pando/store"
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
		if level, _ := store.PublishedLevel(&c); level > store.LevelEtcd && level < store.LevelChecked {
			m.oldRulesUntil = e.GetIndex()
		}
	}
}

// pathWithin is how many bytes of an encoded command hold the beginning of its path.
const pathWithin = 32

// Provisional is the result of a write that etcd would not replay. It must not be acknowledged
// before a snapshot covers the entry, or going back to etcd would lose it and the writes after it.
type Provisional struct {
	Result store.Result
	Index  uint64 // of the entry
}

// updateDirectory applies a command that etcd 3.5 refuses.
func (m *Machine) updateDirectory(index, term uint64, c store.Command) any {
	if m.oldRulesUntil == 0 && m.store.WrittenByEtcd() {
		return store.Result{Err: store.NewError(store.CodeRaftInternal, "no member has started as Pando yet: try again", 0)}
	}
	m.snapshotWanted = true
	return Provisional{m.store.Apply(index, term, c), index}
}

// SnapshotWanted implements raft.Hooks.
func (m *Machine) SnapshotWanted() bool {
	wanted := m.snapshotWanted
	m.snapshotWanted = false
	return wanted
}
