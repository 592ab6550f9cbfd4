package wal

import (
	"os"
	"path/filepath"
	"testing"

	"pando/test/harness/must"
)

// One checksum in sixteen is a byte shorter, so some of these batches are shorter than their predecessor.
func TestLazyBatchLeavesNothingOfTheOneThatItReplaces(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "wal")
	w := create(t, dir, small)
	var entries []Entry
	for i := range uint64(60) {
		entries = append(entries, Entry{Index: i + 1, Term: 1})
	}
	appendTo(t, w, Batch{Entries: entries, State: &HardState{Term: 1}})
	for _, e := range entries {
		appendTo(t, w, Batch{State: &HardState{Term: 1, Commit: e.Index}})
		stopped := t.TempDir()
		must.Succeed(t, os.CopyFS(stopped, os.DirFS(dir)))
		_, replay := open(t, stopped, Position{}, small)
		if torn := replay.Repaired; torn != nil {
			t.Fatalf("after commit %d, want nothing to cut, got %+v", e.Index, torn)
		}
	}
}
