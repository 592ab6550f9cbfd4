package recovery

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"go.uber.org/zap"

	"pando/internal/host/fsys"
	"pando/raft/wal"
	"pando/snapshot"
)

// text is a state machine whose state is what the newest snapshot holds.
type text struct{ state string }

func (s *text) Prepare(r io.Reader) (install func(), err error) {
	b, err := io.ReadAll(r)
	return func() { s.state = string(b) }, err
}

type payload string

func (p payload) WriteTo(w io.Writer) (int64, error) {
	return io.Copy(w, strings.NewReader(string(p)))
}

// opened opens the member and closes it again after use.
func opened(t *testing.T, cfg Config, use func(o *Opened, state string)) {
	t.Helper()
	var sm text
	o, err := Open(cfg, &sm)
	if err != nil {
		t.Fatal(err)
	}
	use(o, sm.state)
	if err := o.WAL.Close(); err != nil {
		t.Fatal(err)
	}
}

// What Open promises, from the first start on.
func TestOpen(t *testing.T) {
	asked := 0
	cfg := Config{
		FS: fsys.OS, DataDir: t.TempDir(), Logger: zap.NewNop(),
		Bootstrap: func() (Bootstrap, error) {
			asked++
			return Bootstrap{MemberID: 2, ClusterID: 9, Members: []Member{{ID: 3}, {ID: 2}}}, nil
		},
		Both: func(a, b func()) { a(); b() },
	}
	md := wal.Metadata{NodeID: 2, ClusterID: 9}
	opened(t, cfg, func(o *Opened, _ string) {
		if o.Metadata != md || asked != 1 || len(o.Initial) != 2 || o.Initial[0].ID != 2 || len(o.Entries) > 0 {
			t.Errorf("a new member: %+v, asked %d times", o, asked)
		}
		entries := []wal.Entry{{Term: 2, Index: 1, Data: []byte("a")}, {Term: 2, Index: 2, Data: []byte("b")}}
		if err := o.WAL.Append(wal.Batch{State: &wal.HardState{Term: 2, Vote: 3, Commit: 2}, Entries: entries}); err != nil {
			t.Fatal(err)
		}
		at := wal.Position{Index: 1, Term: 2}
		meta := snapshot.Meta{Index: 1, Term: 2, Voters: []uint64{2, 3}}
		known := func() error { return o.WAL.Append(wal.Batch{Snapshot: &at}) }
		if _, err := snapshot.Write(cfg.FS, o.SnapshotDir, meta, payload("state"), known); err != nil {
			t.Fatal(err)
		}
	})
	opened(t, cfg, func(o *Opened, state string) {
		want := wal.HardState{Term: 2, Vote: 3, Commit: 2}
		if o.Metadata != md || o.State != want || len(o.Initial) > 0 || state != "state" {
			t.Errorf("again: %+v with the state %q", o, state)
		}
		if len(o.Entries) != 1 || !bytes.Equal(o.Entries[0].GetData(), []byte("b")) || o.Snapshot.Meta.Index != 1 ||
			!slices.Equal(o.Members.GetVoters(), []uint64{2, 3}) {
			t.Errorf("the snapshot at %d of %v and entries %v", o.Snapshot.Meta.Index, o.Members, o.Entries)
		}
		if _, err := Open(cfg, &text{}); !errors.Is(err, fsys.ErrLocked) {
			t.Errorf("a second one: %v", err)
		}
	})
	cfg.ForceNewCluster = func(uint64) []byte { return nil }
	opened(t, cfg, func(o *Opened, _ string) { // member 3 is removed
		if len(o.Entries) != 2 || o.State != (wal.HardState{Term: 3, Vote: 2, Commit: 3}) {
			t.Errorf("by force: state %+v, entries %v", o.State, o.Entries)
		}
	})
	if asked != 1 {
		t.Errorf("Bootstrap was asked %d times", asked)
	}
}
