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
func (v *View) RecordedShares() []string { return readList[string](v.root, sharesRecord) }

// readList returns the list in a record, or nil if the record is missing or is not understood.
func readList[T any](root *tree.Node, record string) (list []T) {
	n, reached := root.Lookup(record)
	if reached < len(record) || json.Unmarshal([]byte(n.Value()), &list) != nil {
		return nil
	}
	return list
}

// ForgetShare removes a directory from View.RecordedShares, and reports whether it was there.
func (s *Store) ForgetShare(dir string) bool {
	dirs := readList[string](s.appliedRoot(), sharesRecord)
	i := slices.Index(dirs, dir)
	if i >= 0 {
		writeList(s, sharesRecord, slices.Delete(dirs, i, i+1))
	}
	return i >= 0
}

// recordShares adds the current shares to the record.
func (s *Store) recordShares() {
	before := readList[string](s.appliedRoot(), sharesRecord)
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(before, s.shares))))
	if len(all) > len(before) {
		writeList(s, sharesRecord, all)
	}
}

// writeList replaces a record, and takes no index. An empty list has no record.
func writeList[T any](s *Store, record string, list []T) {
	if len(list) == 0 {
		s.tree.Remove(record)
		return
	}
	text, _ := json.Marshal(list) // strings and numbers can be encoded
	s.tree.PutFile(record, string(text), tree.Attr{Created: s.index, Modified: s.index})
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
func (v *View) RemovedCopies() []RemovedCopy { return readList[RemovedCopy](v.root, removedRecord) }

// NoteRemovedInV2 adds the copy that has just been removed here to View.RemovedCopies.
func (s *Store) NoteRemovedInV2(dir string) { s.noteRemoved(RemovedCopy{Dir: dir, Gone: s.index}) }

// NoteRemovedInV3 does the same for v3's copy, which is gone at a revision.
func (s *Store) NoteRemovedInV3(dir string, revision int64) {
	s.noteRemoved(RemovedCopy{Dir: dir, InV3: true, Gone: uint64(revision)})
}

func (s *Store) noteRemoved(c RemovedCopy) {
	others := slices.DeleteFunc(readList[RemovedCopy](s.appliedRoot(), removedRecord), func(o RemovedCopy) bool {
		return o.Dir == c.Dir && o.InV3 == c.InV3
	})
	writeList(s, removedRecord, append(others, c))
}
