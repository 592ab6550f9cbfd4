package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"pando/internal/host/datadir"
	"pando/internal/host/durable"
	"pando/internal/host/fsys"
	"pando/raft/wal"
	"pando/snapshot"
)

// etcd3 is what is needed of a member directory that etcd 3.x wrote in.
type etcd3 struct {
	from      wal.Position   // of the second newest snapshot, so that a damaged newest one costs nothing; else of the newest
	snapshots []wal.Position // those from there on, oldest first
	replay    *wal.Replay    // what follows from
	log       *wal.Found     // which replay is of
	database  string         // the file with the keys of the v3 API; "" if there is none
	sm        Trial          // has the newest snapshot
	trial     *Opened        // what a start would find
}

// readEtcd3 reads the directory, and its snapshot into a trial. The log stays locked.
func readEtcd3(cfg Config, l layout) (*etcd3, error) {
	sm := cfg.TakeOver()
	trial := &Opened{SnapshotDir: l.snap, Members: &raftpb.ConfState{}}
	if err := trial.restoreSnapshot(cfg, l, sm); err != nil {
		return nil, err
	}
	src, err := readBack(cfg, l, trial.at())
	if err != nil {
		return nil, err
	}
	err = trial.checkSnapshots(cfg, src.replay)
	if err == nil {
		trial.Entries = packed(src.replay.Entries[trial.Snapshot.Meta.Index-src.from.Index:])
		err = trial.fill(src.replay)
	}
	if err == nil {
		err = src.findDatabase(cfg, trial, sm)
	}
	if mender, ok := sm.(CopyMender); ok && err == nil && cfg.Restored != nil { // a tool refuses what a server would
		_, err = mender.MendCopy(trial.Entries, trial.isEtcdctlCopy(src.replay.Metadata))
	}
	if err != nil {
		return nil, errors.Join(err, src.log.Close())
	}
	src.sm, src.trial = sm, trial
	return src, nil
}

// try applies the committed entries that follow the snapshot.
func (s *etcd3) try(cfg Config) error {
	preview(s.sm, s.trial.Entries)
	at := s.trial.Snapshot.Meta.Index
	if cfg.Restored != nil {
		if err := cfg.Restored(at, s.trial.last(s.replay)); err != nil {
			return fmt.Errorf("%w: %w", ErrDataDir, err)
		}
	}
	return s.apply(at, s.trial.State.Commit)
}

// readBack reads the log from the snapshot in front of newest, if the log leads
// from there to newest, otherwise from newest.
func readBack(cfg Config, l layout, newest wal.Position) (*etcd3, error) {
	all, err := usable(cfg.FS, l)
	if err != nil {
		return nil, err
	}
	if i := slices.Index(all, newest); i > 0 {
		src := &etcd3{from: all[i-1], snapshots: all[i-1 : i+1]}
		err = src.look(cfg, l)
		if err == nil && src.leadsTo(newest) {
			return src, nil
		}
		if err == nil {
			err = src.log.Close()
		}
		if err != nil && !errors.Is(err, wal.ErrDamaged) {
			return nil, err
		}
	}
	src := &etcd3{from: newest}
	if newest.Index > 0 {
		src.snapshots = []wal.Position{newest}
	}
	return src, src.look(cfg, l)
}

// look reads the log.
func (s *etcd3) look(cfg Config, l layout) (err error) {
	if s.log, err = wal.Look(cfg.FS, l.wal, s.from, wal.Options{Shared: cfg.Log.Shared}); err == nil {
		s.replay = s.log.Replay
	}
	return err
}

// usable lists the snapshots that there are and that the log knows, oldest first.
func usable(f fsys.FS, l layout) ([]wal.Position, error) {
	names, err := snapshot.Names(f, l.snap)
	if err != nil {
		return nil, err
	}
	known, err := wal.Positions(f, l.wal)
	if err != nil {
		return nil, err
	}
	var all []wal.Position
	for _, name := range names {
		m, _ := snapshot.ParseName(name)
		if p := (wal.Position{Index: m.Index, Term: m.Term}); slices.Contains(known, p) {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, func(a, b wal.Position) int { return cmp.Compare(a.Index, b.Index) })
	return all, nil
}

// leadsTo reports whether the entries that were read go through p. A snapshot that
// came from another member does not follow from what was in the log before it.
func (s *etcd3) leadsTo(p wal.Position) bool {
	n := p.Index - s.from.Index
	return n > 0 && n <= uint64(len(s.replay.Entries)) && s.replay.Entries[n-1].Term == p.Term
}

// apply applies the entries after one index, up to another.
func (s *etcd3) apply(after, last uint64) error {
	for _, e := range s.replay.Entries[after-s.from.Index : last-s.from.Index] {
		switch {
		case raftpb.EntryType(e.Type) == raftpb.EntryConfChange:
			var cc raftpb.ConfChange
			if err := proto.Unmarshal(e.Data, &cc); err != nil {
				return fmt.Errorf("log entry %d holds no readable membership change: %w", e.Index, err)
			}
			s.sm.ApplyConfChange(&cc)
		case raftpb.EntryType(e.Type) == raftpb.EntryNormal && len(e.Data) > 0:
			if _, _, err := s.sm.Apply(e.Index, e.Term, e.Data); err != nil {
				return fmt.Errorf("log entry %d cannot be applied: %w", e.Index, err)
			}
		}
		s.sm.Publish(e.Index, e.Term)
	}
	return nil
}

// build makes a member directory with the same content, durable down to its name.
func (s *etcd3) build(cfg Config, from, to layout) error {
	if err := cfg.FS.RemoveAll(to.member); err != nil {
		return err
	}
	if err := makeDirs(cfg.FS, to.snap); err != nil {
		return err
	}
	for _, file := range s.files(from) {
		name := filepath.Base(file)
		if file == s.database {
			name = datadir.Database
		}
		if err := durable.Copy(cfg.FS, file, filepath.Join(to.snap, name)); err != nil {
			return err
		}
	}
	if err := cfg.FS.SyncDir(to.snap); err != nil {
		return err
	}
	w, err := wal.Create(cfg.FS, to.wal, s.replay.Metadata, cfg.Log)
	if err != nil {
		return err
	}
	if s.database == "" { // etcd 3.5 would replay the copy as wrongly as the original
		if err := w.BarLike(from.wal); err != nil {
			return errors.Join(err, w.Close())
		}
	}
	return errors.Join(s.writeLog(w), w.Close())
}

// files are those that are copied as they are.
func (s *etcd3) files(l layout) []string {
	var list []string
	for _, p := range s.snapshots {
		list = append(list, filepath.Join(l.snap, fmt.Sprintf("%016x-%016x.snap", p.Term, p.Index)))
	}
	if s.database != "" {
		list = append(list, s.database)
	}
	return list
}

// writeLog writes the entries with the records of the snapshots in their places.
func (s *etcd3) writeLog(w *wal.WAL) error {
	if s.from.Index > 0 {
		if err := w.Append(wal.Batch{Snapshot: &s.from}); err != nil {
			return err
		}
	}
	b, size := wal.Batch{}, 0
	for _, e := range s.replay.Entries {
		b.Entries, size = append(b.Entries, e), size+len(e.Data)
		if i := slices.Index(s.snapshots, wal.Position{Index: e.Index, Term: e.Term}); i >= 0 {
			b.Snapshot = &s.snapshots[i]
		} else if size < copyBatch {
			continue
		}
		if err := w.Append(b); err != nil {
			return err
		}
		b, size = wal.Batch{}, 0
	}
	b.State, b.Sync = &s.replay.State, true
	return w.Append(b)
}

// copyBatch is how many bytes of entries are written at a time.
const copyBatch = 1 << 20

// spare is the room for the first files of the new log, in bytes.
const spare = 16 << 20

// checkRoom refuses a takeover for which the disk has no room, before it has filled that.
func (s *etcd3) checkRoom(cfg Config, l layout) error {
	need := int64(spare)
	for _, file := range s.files(l) {
		info, err := cfg.FS.Stat(file)
		if err != nil {
			return err
		}
		need += info.Size()
	}
	free, err := fsys.Free(cfg.DataDir)
	if err == nil && free < need {
		err = fmt.Errorf("%w: its copy needs %d MB, and %d MB are free. Make room, or move the data directory to a larger disk", ErrDataDir, need>>20, free>>20)
	}
	return err
}
