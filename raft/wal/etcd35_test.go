package wal

import (
	"errors"
	"path/filepath"
	"testing"

	"pando/internal/host/fsys"
)

func TestBarIsSetOnceAndLifted(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "wal")
	state := HardState{Term: 1, Vote: 7, Commit: 3}
	w := create(t, dir, small)
	appendTo(t, w, Batch{Entries: entries(1, 3), State: &state})
	// reopen checks that the log is as it was written, in two segments.
	reopen := func(barred bool) {
		t.Helper()
		var r *Replay
		w, r = open(t, dir, Position{}, small)
		if err := equal(r.Entries, entries(1, 3)); err != nil || r.State != state || len(w.segments) != 2 {
			t.Fatalf("entries: %v; state %+v; %d segments", err, r.State, len(w.segments))
		}
		if _, at, err := w.segments[1].findBar(); at > 0 != barred || err != nil {
			t.Fatalf("a bar at byte %d, %v; want one: %t", at, err, barred)
		}
	}
	for range 2 {
		if err := errors.Join(w.BarEtcd35(), w.Close()); err != nil {
			t.Fatal(err)
		}
		reopen(true)
	}
	if err := errors.Join(w.Close(), AdmitEtcd35(fsys.OS, dir)); err != nil {
		t.Fatal(err)
	}
	reopen(false)
}

// etcd 3 cannot start without a database once it needs a snapshot.
func TestNoBarAfterTheFirstSegment(t *testing.T) {
	w := create(t, filepath.Join(t.TempDir(), "wal"), small)
	for i := uint64(1); len(w.segments) < 2; i++ {
		appendTo(t, w, Batch{Entries: entries(i, i)})
	}
	if err := errors.Join(w.Release(w.lastIndex), w.BarEtcd35()); err != nil || w.current().seq != 1 {
		t.Errorf("%v; the log is at segment %d", err, w.current().seq)
	}
}
