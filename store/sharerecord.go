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

func recordedShares(n *tree.Node, reached int) (dirs []string) {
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

// removedRecord lists the RemovedCopies. It is written as sharesRecord is.
const removedRecord = clusterPrefix + "/removed_copies"

// RemovedCopy is one API's copy of a directory, which the end of a share has removed. That API's
// history still has the keys.
type RemovedCopy struct {
	Dir  string `json:"dir"`
	InV3 bool   `json:"inV3,omitempty"`
	// Gone is a v2 index or a v3 revision at which the copy was gone.
	Gone uint64 `json:"gone"`
}

// RemovedCopies has the last RemovedCopy of each directory and API.
func (v *View) RemovedCopies() []RemovedCopy { return removedCopies(v.root.Lookup(removedRecord)) }

func removedCopies(n *tree.Node, reached int) (all []RemovedCopy) {
	if reached < len(removedRecord) || json.Unmarshal([]byte(n.Value()), &all) != nil {
		return nil
	}
	return all
}

// NoteRemovedInV2 adds the copy that has just been removed here to View.RemovedCopies.
func (s *Store) NoteRemovedInV2(dir string) { s.noteRemoved(RemovedCopy{Dir: dir, Gone: s.index}) }

// NoteRemovedInV3 does the same for v3's copy, which is gone at a revision.
func (s *Store) NoteRemovedInV3(dir string, revision int64) {
	s.noteRemoved(RemovedCopy{Dir: dir, InV3: true, Gone: uint64(revision)})
}

func (s *Store) noteRemoved(c RemovedCopy) {
	others := slices.DeleteFunc(removedCopies(s.tree.Lookup(removedRecord)), func(o RemovedCopy) bool {
		return o.Dir == c.Dir && o.InV3 == c.InV3
	})
	text, _ := json.Marshal(append(others, c)) // strings and numbers can be encoded
	s.tree.PutFile(removedRecord, string(text), tree.Attr{Created: s.index, Modified: s.index})
}
