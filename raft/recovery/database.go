package recovery

import (
	"cmp"
	"fmt"
	"path/filepath"

	"pando/internal/host/datadir"
	"pando/snapshot"
)

// findDatabase finds the database that belongs to the snapshot that was restored, and the log behind that. etcd writes
// both halves of its state at different times: the database is never behind the newest snapshot, and what it has was
// committed, whatever the log says.
func (s *etcd3) findDatabase(cfg Config, o *Opened, sm StateMachine) error {
	if cfg.DatabaseIndex == nil {
		return nil
	}
	// One that came with a snapshot keeps a name of its own until it is installed.
	dir, at := cmp.Or(cfg.Scratch, o.SnapshotDir), uint64(0)
	for _, file := range []string{filepath.Join(dir, datadir.Database), snapshot.DatabaseName(dir, o.Snapshot.Meta.Index)} {
		there, err := present(cfg.FS, file)
		if err == nil && there {
			at, err = cfg.DatabaseIndex(file)
		}
		if err != nil {
			return fmt.Errorf("%w: %w. To continue with only the v2 keys, move it away", ErrDataDir, err)
		}
		if there {
			s.database = file
		}
		if there && at >= o.Snapshot.Meta.Index {
			break
		}
	}
	last := o.last(s.replay)
	switch {
	case s.database == "":
		return nil
	case at < o.Snapshot.Meta.Index:
		if foreign, err := foreignLog(cfg, layoutOf(cfg)); !foreign {
			return err // Pando's snapshots say whether a database belongs to them: the trial decides
		}
		return datadir.DamagedDatabase(fmt.Errorf("%w: %s, with the keys of the v3 API, is older than the newest snapshot beside it (log index %d, not %d or later). "+
			"Put the right file back; to continue with only the v2 keys, move it away", ErrDataDir, s.database, at, o.Snapshot.Meta.Index))
	case at > last:
		if gap, err := o.etcdctlGap(cfg, sm, s.replay); gap > 0 || err != nil {
			return err
		}
		return datadir.DamagedDatabase(fmt.Errorf("%w: %s, with the keys of the v3 API, is ahead of the log (index %d, and the log ends at %d), so log files are missing, "+
			"with acknowledged writes in them. Put them back, or restore a backup", ErrDataDir, s.database, at, last))
	}
	o.State.Commit = max(o.State.Commit, at)
	s.replay.State.Commit = o.State.Commit
	return nil
}
