package wal

import (
	"errors"
	"os"
	"testing"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
)

func TestRemovedLogWaitsAndIsPutBack(t *testing.T) {
	gives := func(err, want error) {
		t.Helper()
		if !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		}
	}
	dir, o := t.TempDir(), Options{SegmentSize: minSegment, Inline: true}
	w, err := Create(fsys.OS, dir, Metadata{1, 1}, o)
	gives(err, nil)
	fillSegment := func(index uint64) error {
		return w.Append(Batch{Entries: []Entry{{Term: 1, Index: index, Data: make([]byte, 3000)}}})
	}
	gives(errors.Join(fillSegment(1), fillSegment(2), w.CheckNames(), os.RemoveAll(dir)), nil)
	gives(w.CheckNames(), os.ErrNotExist)
	gives(fillSegment(3), ErrNoSpace)

	other, err := Create(fsys.OS, dir, Metadata{1, 1}, o)
	gives(err, nil)
	gives(w.PutBack(), datadir.ErrDisplaced)
	gives(fillSegment(3), ErrNoSpace)
	gives(errors.Join(other.Close(), os.RemoveAll(dir), os.Mkdir(dir, 0o700)), nil)

	gives(w.PutBack(), nil)
	gives(CheckUnlocked(fsys.OS, dir), ErrLocked)
	gives(errors.Join(fillSegment(3), w.Close()), nil)
	found, err := Look(fsys.OS, dir, Position{}, o)
	gives(err, nil)
	defer found.Close()
	if n := len(found.Replay.Entries); n != 3 {
		t.Errorf("the log has %d entries", n)
	}
}
