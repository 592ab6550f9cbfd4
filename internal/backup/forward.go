package backup

import (
	"fmt"
	"io"
	"os"

	"go.etcd.io/raft/v3/raftpb"

	"pando/raft/wal"
	"pando/snapshot"
)

// Replay takes a backup forward through the log entries that followed it. One goroutine uses it.
type Replay struct {
	state replay
	at    wal.Position
}

// OpenReplay verifies and loads a file of `pando backup`. It makes the directory scratch, which the
// caller removes after Close.
func OpenReplay(file, scratch string) (*Replay, error) {
	if err := os.MkdirAll(scratch, 0o700); err != nil {
		return nil, err
	}
	r := &Replay{state: replay{scratch: scratch}}
	r.state.begin()
	found, err := new(Restore).read(file, r.state.store)
	if err == nil && found.database != nil {
		err = found.database(r.state.database())
	}
	if err == nil {
		err = r.state.restored(found.meta.Index, found.meta.Index)
	}
	if err != nil {
		return nil, r.state.end(err)
	}
	r.at = wal.Position{Index: found.meta.Index, Term: found.meta.Term}
	return r, nil
}

// Position is that of the last entry that the state includes.
func (r *Replay) Position() wal.Position { return r.at }

// Apply applies the next entry, whose data must not change afterwards.
func (r *Replay) Apply(e wal.Entry) error {
	if e.Index != r.at.Index+1 {
		return fmt.Errorf("entry %d follows entry %d", e.Index, r.at.Index)
	}
	r.at = wal.Position{Index: e.Index, Term: e.Term}
	return r.state.explain(r.state.machine.ReplayEntry(e.Index, e.Term, raftpb.EntryType(e.Type), e.Data))
}

// Reached returns the index of the v2 API and the revision of the v3 API.
func (r *Replay) Reached() (index, revision uint64) {
	r.state.machine.Publish(r.at.Index, r.at.Term)
	return r.state.store.View().Index, uint64(r.state.machine.Database().Revision())
}

// HasV3 reports whether the state has a database for v3 keys.
func (r *Replay) HasV3() bool { return r.state.store.HasV3() }

// Save writes the state as a backup.
func (r *Replay) Save(to io.Writer) error {
	meta := snapshot.Meta{Index: r.at.Index, Term: r.at.Term}
	_, members := r.state.store.Members()
	for _, m := range members() {
		meta.Voters = append(meta.Voters, m.ID)
	}
	return r.state.save(to, meta)
}

// Close closes the working copy of the database.
func (r *Replay) Close() error { return r.state.end(nil) }
