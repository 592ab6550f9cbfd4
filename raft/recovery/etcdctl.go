package recovery

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"pando/internal/host/datadir"
	"pando/raft/wal"
)

// `etcdctl backup --with-v3` of etcd 3.4 drops the entries about members and renumbers the others,
// but leaves the index in the database as it was. The database is then ahead of the log although
// nothing is missing. Forcing a new cluster closes that gap with empty entries.

// maxGap bounds the gap, in entries. Each stands for a member's start or a membership change.
const maxGap = 1 << 20

// RenumberChecker is a StateMachine that cannot replay every log whose entries were renumbered.
type RenumberChecker interface {
	// CheckRenumbered gets the entries that follow the restored snapshot, and changes nothing.
	CheckRenumbered(entries []*raftpb.Entry) error
}

// CopyMender is a StateMachine whose state depends on what etcdctl leaves out of a copy.
type CopyMender interface {
	// MendCopy gets the entries that follow the restored snapshot of any log, and whether etcdctl may
	// have dropped some. It returns the data of entries that have to follow them.
	MendCopy(entries []*raftpb.Entry, renumbered bool) (mend [][]byte, err error)
}

// isEtcdctlCopy reports whether the log is such a copy, and has not become a cluster yet. etcdctl
// takes both IDs from one counter.
func (o *Opened) isEtcdctlCopy(md wal.Metadata) bool {
	aboutMembers := func(e *raftpb.Entry) bool { return e.GetType() != raftpb.EntryNormal }
	members := slices.Concat(o.Members.GetVoters(), o.Members.GetLearners())
	return md.ClusterID == md.NodeID+1 && !slices.Contains(members, md.NodeID) &&
		!slices.ContainsFunc(o.Entries, aboutMembers)
}

// mendCopy returns the data of the entries that a copy by etcdctl needs, and nothing for any other log.
func (o *Opened) mendCopy(cfg Config, sm StateMachine, md wal.Metadata) ([][]byte, error) {
	mender, ok := sm.(CopyMender)
	if !ok {
		return nil, nil
	}
	mend, err := mender.MendCopy(o.Entries, o.isEtcdctlCopy(md))
	if err == nil && len(mend) > 0 && cfg.ForceNewCluster == nil {
		err = errors.New("start it once with --force-new-cluster")
	}
	if err != nil {
		return nil, fmt.Errorf("%w: it is a copy by `etcdctl backup`: %w", ErrDataDir, err)
	}
	return mend, nil
}

// etcdctlGap returns by how many entries the database of such a copy is ahead, and 0 for any other log.
func (o *Opened) etcdctlGap(cfg Config, sm StateMachine, replay *wal.Replay) (uint64, error) {
	if cfg.DatabaseIndex == nil || !o.isEtcdctlCopy(replay.Metadata) {
		return 0, nil
	}
	file := filepath.Join(o.SnapshotDir, datadir.Database)
	if there, err := present(cfg.FS, file); !there {
		return 0, err
	}
	at, err := cfg.DatabaseIndex(file)
	gap := at - min(at, o.last(replay))
	if err != nil || gap > maxGap {
		return 0, err
	}
	if checker, ok := sm.(RenumberChecker); ok && gap > 0 {
		if err := checker.CheckRenumbered(o.Entries); err != nil {
			return 0, fmt.Errorf("%w: `etcdctl backup` has renumbered the log: %w", ErrDataDir, err)
		}
	}
	if gap > 0 && cfg.ForceNewCluster == nil {
		return 0, fmt.Errorf("%w: it is a copy by `etcdctl backup --with-v3`: start it once with --force-new-cluster", ErrDataDir)
	}
	return gap, nil
}
