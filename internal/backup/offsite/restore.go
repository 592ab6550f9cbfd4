package offsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"pando/internal/backup"
	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/internal/security/ca"
	"pando/internal/v3db"
	"pando/raft/recovery"
)

// A restored cluster begins this far above the bucket's highest numbers, so that watchers read again.
const (
	revisionJump = 1_000_000_000
	indexJump    = 10_000_000 // old clients keep the index in 32 bits
)

// Restore is r.Run for the state that Fetch finds, with the CA and the jump. The State has no file.
func (b *Bucket) Restore(ctx context.Context, at time.Time, r backup.Restore) (*State, error) {
	return b.restore(ctx, r, func(scratch string) (*State, error) { return b.Fetch(ctx, at, scratch) })
}

// restore is durable when it returns. After a crash, the scratch directory marks the restore as
// unfinished.
func (b *Bucket) restore(ctx context.Context, r backup.Restore, fetch func(scratch string) (*State, error)) (*State, error) {
	if err := recovery.CheckAbsent(fsys.OS, r.DataDir); err != nil {
		return nil, err
	}
	if _, missing := os.Stat(r.DataDir); missing != nil {
		defer os.Remove(r.DataDir) // if it is still empty
	}
	scratch := filepath.Join(r.DataDir, datadir.Restoring)
	if err := errors.Join(os.RemoveAll(scratch), backup.MakeDirDurably(scratch)); err != nil {
		return nil, err
	}
	defer os.RemoveAll(scratch)
	state, err := fetch(scratch)
	if err != nil {
		return nil, err
	}
	if err := state.addJump(ctx, &r); err != nil {
		return nil, err
	}
	if err := recovery.CheckAbsent(fsys.OS, r.DataDir); err != nil { // a disk may have been mounted
		return nil, err
	}
	if r.FitsInit() {
		if err := state.about.writeCA(r.DataDir); err != nil {
			return nil, err
		}
	}
	r.File = state.File
	// Members that were restored to different states must not form one cluster.
	r.Token += fmt.Sprintf("restored-%s-%d-%d-%d", state.Chain, state.last.Entry, r.Bump, r.BumpRevision)
	return state, r.Run()
}

// addJump adds the bucket's jump to the operator's. The bucket does not know of an earlier restore
// whose cluster has never uploaded, but the data that was moved aside may show that restore.
func (s *State) addJump(ctx context.Context, r *backup.Restore) error {
	index, revision, err := s.catalog.highest(ctx)
	if err != nil {
		return err
	}
	highest := backup.Counters{Index: max(index, s.last.Index), Revision: max(revision, s.last.Revision)}
	if r.Bump == 0 {
		jump := backup.Counters{Index: indexJump, Revision: revisionJump}
		if err := r.CheckEarlierRestores(highest, jump); err != nil {
			return err
		}
	}
	if s.hasV3 || revision > v3db.FirstRevision { // otherwise the v3 API stays unopened
		r.BumpRevision = cmp.Or(r.BumpRevision, r.Bump) + highest.Revision - s.last.Revision + revisionJump
	}
	r.Bump += highest.Index - s.last.Index + indexJump
	return nil
}

// authority returns nil if the cluster was not made with --init.
func (a *about) authority() (*ca.Authority, error) {
	if a.CAKey == "" {
		return nil, nil
	}
	return ca.Parse([]byte(a.CACert), []byte(a.CAKey))
}

// writeCA durably gives a data directory the chain's CA. It replaces no other CA.
func (a *about) writeCA(dataDir string) error {
	authority, err := a.authority()
	if authority == nil {
		return err
	}
	dir := ca.Dir(filepath.Join(dataDir, datadir.PKI))
	if found, err := dir.Certificate(ca.CAPair); err == nil && !found.Equal(authority.Certificate) {
		return fmt.Errorf("%s has another CA than the backup: move it aside", dir)
	}
	return dir.Create(authority, nil)
}
