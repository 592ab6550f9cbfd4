package store

import (
	"encoding/json"
	"slices"

	"pando/tree"
)

// sharesRecord lists the directories that have been shared and that nobody has ended. etcd drops
// View.Shares but keeps this record, so it tells afterwards which directories hold copies of the
// other API's keys. Writing it takes no index, and no entry's effect on keys depends on it.
const sharesRecord = clusterPrefix + "/shares"

// RecordedShares are Shares and the directories whose share etcd has ended, in order.
func (v *View) RecordedShares() []string { return recordedShares(v.root.Lookup(sharesRecord)) }

func recordedShares(n *Node, reached int) (dirs []string) {
	if reached < len(sharesRecord) || json.Unmarshal([]byte(n.Value()), &dirs) != nil {
		return nil
	}
	return dirs
}

// ForgetShare removes a directory from View.RecordedShares, and reports whether it was there.
func (s *Store) ForgetShare(dir string) bool {
	dirs := recordedShares(s.tree.Lookup(sharesRecord))
	i := slices.Index(dirs, dir)
	if i >= 0 {
		s.writeSharesRecord(slices.Delete(dirs, i, i+1))
	}
	return i >= 0
}

// recordShares adds the current shares to the record.
func (s *Store) recordShares() {
	before := recordedShares(s.tree.Lookup(sharesRecord))
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(before, s.shares))))
	if len(all) > len(before) {
		s.writeSharesRecord(all)
	}
}

func (s *Store) writeSharesRecord(dirs []string) {
	if len(dirs) == 0 {
		s.tree.Remove(sharesRecord)
		return
	}
	text, _ := json.Marshal(dirs) // strings can be encoded
	s.tree.PutFile(sharesRecord, string(text), tree.Attr{Created: s.index, Modified: s.index})
}
