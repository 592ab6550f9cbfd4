package recovery

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/host/fsys"
	"pando/raft/wal"
	"pando/snapshot"
)

// Open restores the member in the data directory into sm, or makes a new one. Errors of class
// ErrDataDir, wal.ErrDamaged and fsys.ErrLocked mean that the directory was refused as it is.
func Open(cfg Config, sm StateMachine) (*Opened, error) {
	r, err := open(cfg, sm)
	if err != nil {
		return nil, advise(cfg, err)
	}
	preview(sm, r.Entries)
	return r, nil
}

func open(cfg Config, sm StateMachine) (*Opened, error) {
	l := layoutOf(cfg)
	if err := finishTakeover(cfg, l); err != nil {
		return nil, err
	}
	l, err := adoptOldLayout(cfg, l)
	if err != nil {
		return nil, err
	}
	s, err := look(cfg, l)
	if err != nil {
		return nil, err
	}
	if s.log {
		if err := checkLog(cfg, l, s); err != nil {
			return nil, err
		}
		return restore(cfg, l, sm)
	}
	if err := checkNoLog(cfg, l, s); err != nil {
		return nil, err
	}
	if err := checkNew(cfg, l); err != nil {
		return nil, err
	}
	b, err := cfg.Bootstrap()
	if err != nil {
		return nil, err
	}
	return create(cfg, l, b)
}

// create makes the log of a new cluster. The membership entries follow through
// the ordinary path, written and applied like all others. The directory of the
// snapshots comes last: where it is, there was a log (see look).
func create(cfg Config, l layout, b Bootstrap) (*Opened, error) {
	if err := makeDirs(cfg.FS, l.member, l.wal); err != nil {
		return nil, err
	}
	if err := checkWritable(l); err != nil {
		return nil, err
	}
	md := wal.Metadata{NodeID: b.MemberID, ClusterID: b.ClusterID}
	if err := updateNote(cfg, l, md, rand.Text()); err != nil {
		return nil, err
	}
	w, err := wal.Create(cfg.FS, l.wal, md, cfg.Log)
	if err != nil {
		return nil, err
	}
	if err := makeDirs(cfg.FS, l.snap); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	initial := slices.SortedFunc(slices.Values(b.Members), func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return &Opened{WAL: w, Metadata: md, SnapshotDir: l.snap, Members: &raftpb.ConfState{}, Initial: initial}, nil
}

// restore reads the newest usable snapshot into sm and the log behind it.
func restore(cfg Config, l layout, sm StateMachine) (*Opened, error) {
	if err := makeDirs(cfg.FS, l.wal, l.snap); err != nil {
		return nil, err
	}
	if err := checkWritable(l); err != nil {
		return nil, err
	}
	if err := wal.CheckUnlocked(cfg.FS, l.wal); err != nil {
		return nil, err
	}
	if err := snapshot.RemoveLeftovers(cfg.FS, l.snap); err != nil {
		return nil, err
	}
	o := &Opened{SnapshotDir: l.snap, Members: &raftpb.ConfState{}}
	log, err := o.restoreAtOnce(cfg, l, sm)
	if err == nil && log == nil {
		if err := takeOver(cfg, l); err != nil {
			return nil, err
		}
		log, err = o.restoreInTurn(cfg, l, sm)
	}
	if err != nil {
		return nil, err
	}
	replay := log.Replay
	err = o.checkSnapshots(cfg, replay)
	if err == nil {
		err = o.fill(replay)
	}
	var gap uint64
	if err == nil {
		gap, err = o.etcdctlGap(cfg, sm, replay)
	}
	var mend [][]byte
	if err == nil {
		mend, err = o.mendCopy(cfg, sm, replay.Metadata)
	}
	if err == nil {
		err = updateNote(cfg, l, replay.Metadata, "")
	}
	if err != nil {
		return nil, errors.Join(err, log.Close())
	}
	w, err := log.Open() // from here on the directory is changed
	if err != nil {
		return nil, err
	}
	if o.Snapshot.Meta.Index == 0 && neverBegan(replay) {
		return beginAgain(cfg, l, w)
	}
	o.WAL, o.Metadata = w, replay.Metadata
	if o.Snapshot.Meta.Index == 0 && len(replay.Entries) == 0 && cfg.ForceNewCluster == nil {
		if err := joinAgain(cfg, o.Metadata); err != nil {
			return nil, errors.Join(err, w.Close())
		}
	}
	if r := replay.Repaired; r != nil {
		cfg.Logger.Warn("cut a torn write from the end of the log; it was never acknowledged",
			zap.String("file", r.File), zap.Int64("offset", r.Offset), zap.Int64("bytes", r.Bytes), zap.String("why", r.Why))
	}
	if gap > 0 {
		cfg.Logger.Warn("this is a copy by `etcdctl backup --with-v3`: if the original had crashed, " +
			"its last v3 writes are missing. `pando backup --data-dir` keeps them")
	}
	if err := o.force(cfg, o.last(replay), append(make([][]byte, gap), mend...)); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return o, nil
}

// neverBegan reports whether a log ends inside the membership entries of its
// bootstrap, with nothing committed: no request was ever taken.
func neverBegan(r *wal.Replay) bool {
	if r.State.Commit > 0 || r.State.Vote != 0 || r.State.Term > 1 {
		return false
	}
	return !slices.ContainsFunc(r.Entries, func(e wal.Entry) bool {
		return e.Term > 1 || raftpb.EntryType(e.Type) != raftpb.EntryConfChange
	})
}

// joinAgain asks for the cluster once more, for a member that was stopped while it waited for
// its first entry or snapshot. It has heard of a term, may have voted, and knows nobody.
func joinAgain(cfg Config, md wal.Metadata) error {
	b, err := cfg.Bootstrap()
	if err != nil {
		return err
	}
	if b.MemberID != md.NodeID || b.ClusterID != md.ClusterID || len(b.Members) > 0 {
		return fmt.Errorf("%w: it belongs to member %s of cluster %s, which was stopped before it had received anything from it. "+
			"Start it with the flags it joined with, --initial-cluster-state existing among them; to give it up, move the directory aside",
			ErrDataDir, hex(md.NodeID), hex(md.ClusterID))
	}
	return nil
}

// beginAgain replaces a log in which nothing happened. The flags are asked before
// anything is removed: they may be those of something that is refused.
func beginAgain(cfg Config, l layout, w *wal.WAL) (*Opened, error) {
	b, err := cfg.Bootstrap()
	if err = errors.Join(err, w.Close()); err != nil {
		return nil, err
	}
	cfg.Logger.Warn("the directory was left by a start that ended before its first entry was written: beginning again")
	if cfg.FS.Remove(l.snap) == nil { // without a log it would say that there was one
		if err := cfg.FS.SyncDir(l.member); err != nil {
			return nil, err
		}
	}
	if err := removeLog(cfg.FS, l.wal); err != nil {
		return nil, err
	}
	return create(cfg, l, b)
}

// removeLog removes the log files, newest first, so that a crash in between
// leaves the beginning of the same log.
func removeLog(f fsys.FS, dir string) error {
	list, err := f.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, file := range slices.Backward(list) {
		if filepath.Ext(file.Name()) != ".wal" {
			continue
		}
		if err := f.Remove(filepath.Join(dir, file.Name())); err != nil {
			return err
		}
	}
	return f.SyncDir(dir)
}

// checkSnapshots refuses a log that ends in front of a snapshot. What a snapshot
// covers was in the log before, so log files are missing, with acknowledged writes.
func (o *Opened) checkSnapshots(cfg Config, replay *wal.Replay) error {
	names, err := snapshot.Names(cfg.FS, o.SnapshotDir)
	if err != nil {
		return err
	}
	last := o.last(replay)
	for _, name := range names {
		if m, ok := snapshot.ParseName(name); ok && m.Index > last {
			return fmt.Errorf("%w: the log ends at %d and knows nothing of the snapshot %s, so log files are missing, with acknowledged writes in them. "+
				"Put them back, or restore a backup; to give up what they held, move the snapshot away", errDamaged, last, filepath.Join(o.SnapshotDir, name))
		}
	}
	return nil
}

// last is the index of the last entry that the log or the restored snapshot covers.
func (o *Opened) last(replay *wal.Replay) uint64 {
	if n := len(replay.Entries); n > 0 {
		return replay.Entries[n-1].Index
	}
	return o.Snapshot.Meta.Index
}

// fill takes over what the log says, after checking that it is whole.
func (o *Opened) fill(replay *wal.Replay) error {
	last := o.last(replay)
	o.State = replay.State
	// A commit index is stored lazily, so the snapshot may be ahead of it.
	o.State.Commit = max(o.State.Commit, o.Snapshot.Meta.Index)
	o.State.Term = max(o.State.Term, o.Snapshot.Meta.Term)
	if o.State.Commit > last {
		return fmt.Errorf("%w: the log says that entries up to %d are committed but ends at %d; acknowledged writes are missing from it. "+
			"Restore a backup, or replace this member if the others of its cluster are healthy", wal.ErrDamaged, o.State.Commit, last)
	}
	return nil
}
