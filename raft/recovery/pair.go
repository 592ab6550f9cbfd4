package recovery

import (
	"cmp"
	"encoding/json"
	"path/filepath"

	"pando/internal/host/datadir"
	"pando/internal/host/durable"
	"pando/raft/wal"
)

// A member with its log on a second disk may start before either is mounted, and bootstrap an empty
// cluster under its old IDs. When one disk returns, the IDs do not show that log and data are of
// different clusters. So each of the two directories has a note about the other.

// partner is what one directory knows about the other. It is zero after etcd and earlier releases.
type partner struct {
	Pair  string `json:"pair,omitempty"`  // random, and the same in both directories
	Mount string `json:"mount,omitempty"` // the mount point that the other directory was on
}

func (p partner) remounted(dir string) bool { return p.Mount != "" && p.Mount != datadir.MountOf(dir) }

func dataNote(cfg Config, l layout) durable.StateFile {
	return durable.StateFile{Disk: cfg.FS, Path: filepath.Join(l.wal, datadir.DataNote)}
}

// partnerOfLog takes a damaged note for none.
func partnerOfLog(cfg Config, l layout) (p partner) {
	_ = json.Unmarshal([]byte(dataNote(cfg, l).Text()), &p)
	return p
}

// noteData makes the note beside the log true, durably.
func noteData(cfg Config, l layout, pair string) error {
	p := partner{pair, datadir.MountOf(l.member)}
	if p == partnerOfLog(cfg, l) {
		return nil
	}
	text, _ := json.Marshal(p) // strings
	return dataNote(cfg, l).Write(string(text) + "\n")
}

// mismatched reports whether the log was written with other data. A note may have been lost or not
// copied, so its absence counts only if a mount has changed too.
func (s *survey) mismatched(cfg Config, l layout, owner wal.Metadata) bool {
	ofData, ofLog := cmp.Or(s.note, &note{WALDir: l.wal}), partnerOfLog(cfg, l)
	if ofData.Pair == ofLog.Pair || !samePlace(cfg.FS, ofData.WALDir, l.wal) {
		return false
	}
	proven := ofData.Pair != "" && ofLog.Pair != "" && ofData.Member == hex(owner.NodeID)
	return proven || ofData.remounted(l.wal) || ofLog.remounted(l.member)
}
