package wal

import (
	"testing"

	"pando/internal/host/fsys/fsystest"
)

func TestLastCommittedSkipsReplacedEntries(t *testing.T) {
	later := &HardState{Term: 2, Commit: 3}
	for name, c := range map[string]struct {
		then []Batch
		want Position
	}{
		"uncommitted":            {nil, Position{1, 1}},
		"committed":              {[]Batch{{Entries: []Entry{{Term: 2, Index: 3}}, State: later}}, Position{2, 1}},
		"replaced":               {[]Batch{{Entries: []Entry{{Term: 2, Index: 2}, {Term: 2, Index: 3}}, State: later}}, Position{2, 2}},
		"replaced by a snapshot": {[]Batch{{Snapshot: &Position{2, 2}}, {Entries: []Entry{{Term: 2, Index: 3}}, State: later}}, Position{1, 1}},
		"its commit comes first": {[]Batch{{Snapshot: &Position{3, 2}, State: later}}, Position{1, 1}},
	} {
		disk := fsystest.NewMemory()
		w, err := Create(disk, "/wal", Metadata{1, 1}, Options{SegmentSize: 8192})
		if err != nil {
			t.Fatal(err)
		}
		defer w.Close()
		first := Batch{Entries: []Entry{{Term: 1, Index: 1}, {Term: 1, Index: 2}}, State: &HardState{Term: 1, Commit: 1}}
		for _, b := range append([]Batch{first}, c.then...) {
			if err := w.Append(b); err != nil {
				t.Fatal(name, err)
			}
		}
		if got, err := LastCommitted(disk, "/wal", 2); err != nil || (Position{got.Index, got.Term}) != c.want {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}
