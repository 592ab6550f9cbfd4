package machine

import (
	"errors"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// CheckRenumbered implements recovery.RenumberChecker. The database records shared writes by their
// log index, so a renumbered log would replay the wrong ones into the tree.
func (m *Machine) CheckRenumbered(entries []*raftpb.Entry) error {
	aboutShares := func(e *raftpb.Entry) bool {
		decoded, _ := Decode(e.GetData()) // Apply reports what cannot be decoded
		return decoded.Kind == Sharing
	}
	if len(m.store.View().Shares) > 0 || slices.ContainsFunc(entries, aboutShares) {
		return errors.New("shared directories cannot be replayed from it. Copy the original with `pando backup --data-dir`")
	}
	return nil
}
