package raft

import (
	"strings"
	"testing"
	"time"

	"pando/internal/host/fsys"
)

func TestIdleMemberTakesItsSnapshotEarly(t *testing.T) {
	r := launch(t, testConfig(t, fsys.OS, t.TempDir())).ready()
	if err := r.node.AwaitSnapshot(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	// The rule for a busy member asks for far more log than is written here.
	r.node.snaps.size.Store(8 * minSnapshotBytes)
	written := r.node.snaps.next()

	const writes = 32
	for range writes {
		r.mustPropose(strings.Repeat("x", minSnapshotBytes/writes))
	}
	for timeout := time.After(patience); r.node.snaps.newest.Load().Meta.Index < writes; written = r.node.snaps.next() {
		select {
		case <-written:
		case <-timeout:
			t.Fatal("no snapshot covers the writes")
		}
	}
}

func TestIdleness(t *testing.T) {
	var idle idleness
	now := time.Now()
	for _, step := range []struct {
		name    string
		later   time.Duration
		applied uint64
		working bool
		want    time.Duration
	}{
		{"the first tick", 0, 5, false, 0},
		{"a tick that is made up for", 0, 5, false, 0},
		{"a pause", time.Second, 5, false, time.Second},
		{"a write", time.Second, 6, false, 0},
		{"a slow disk", time.Second, 6, true, 0},
		{"the next pause", time.Second, 6, false, time.Second},
	} {
		now = now.Add(step.later)
		if got := idle.lasted(now, step.applied, step.working); got != step.want {
			t.Errorf("%s: idle for %v, want %v", step.name, got, step.want)
		}
	}
}
