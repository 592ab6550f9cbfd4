package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"pando/internal/host/fsys"
)

func TestReaderVisitsOnlyCommittedEntries(t *testing.T) {
	ofTerm := func(term, first, last uint64) (all []Entry) {
		for i := first; i <= last; i++ {
			all = append(all, Entry{Term: term, Index: i, Data: make([]byte, 900)})
		}
		return all
	}
	dir := filepath.Join(t.TempDir(), "wal")
	w := create(t, dir, small)
	defer w.Close()
	for _, b := range []Batch{
		{Entries: ofTerm(1, 1, 2), State: &HardState{Term: 1, Commit: 1}},
		{Entries: ofTerm(1, 3, 5), State: &HardState{Term: 1, Commit: 2}},
		{Entries: ofTerm(2, 4, 6), State: &HardState{Term: 2, Commit: 5}}, // replaces 4 and 5
		{Entries: ofTerm(2, 7, 8), State: &HardState{Term: 2, Commit: 6}},
		{Snapshot: &Position{Index: 20, Term: 3}, State: &HardState{Term: 3, Commit: 20}}, // 7 and 8 may be lost
		{Entries: ofTerm(3, 21, 22), State: &HardState{Term: 3, Commit: 21}},
	} {
		b.Sync = true
		appendTo(t, w, b)
	}
	for _, c := range []struct {
		from, to Position
		want     string
		err      error
	}{
		{Position{}, Position{6, 2}, "1.1 2.1 3.1 4.2 5.2 6.2 ", nil},
		{Position{3, 1}, Position{4, 2}, "4.2 ", nil},
		{Position{3, 1}, Position{22, 3}, "4.2 5.2 6.2 ", ErrGap},
		{Position{20, 3}, Position{22, 3}, "21.3 22.3 ", nil},
	} {
		got := ""
		r := NewReader(c.from, c.to, func(e Entry) error { got += fmt.Sprintf("%d.%d ", e.Index, e.Term); return nil })
		all, err := list(fsys.OS, dir)
		for _, s := range all[startFor(all, c.from.Index):] {
			if err == nil && !r.Done() && s.open(fsys.OS, dir, os.O_RDONLY, false) == nil {
				err = errors.Join(r.Read(s.file), s.file.Close())
			}
		}
		if got != c.want || !errors.Is(err, c.err) || len(all) < 3 {
			t.Errorf("from %v to %v in %d segments: %q, %v; want %q, %v", c.from, c.to, len(all), got, err, c.want, c.err)
		}
	}
}
