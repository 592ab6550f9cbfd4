package raft

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"slices"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/raft/wal"
)

// recall extends the log in memory backwards.
//
// After a start, that log begins at the snapshot. A member that lacks one earlier entry then
// needs a snapshot, which a quarantined or damaged member cannot give. So that one reads the entries
// back from its log files, as many as it would have kept without the start.
type recall struct {
	*view
	done bool
}

// begin does that for a member, once in a node's life. etcd gets nothing from before a snapshot.
func (r *recall) begin(member uint64) {
	s := r.storage
	first, _ := s.FirstIndex() // never fails
	from := max(1, r.applied-min(r.applied, s.keepEntries))
	if r.done || from >= first-1 || !r.compat.isPando(member) {
		return
	}
	r.done = true
	r.fired("recall")
	var entries []*raftpb.Entry
	read := func() {
		var err error
		entries, err = r.readEntries(from, first-1)
		if err != nil {
			r.log.Warn("cannot read earlier entries for a member that is behind", zap.Error(err))
		}
	}
	r.node.aside(read, func() {
		if err := s.prepend(entries); err != nil {
			r.node.fail(err)
		}
	})
}

// readEntries returns the entries [from, to] of the log files, or the last of them. The first one
// may have only its index and term.
func (r *recall) readEntries(from, to uint64) (entries []*raftpb.Entry, err error) {
	dir := cmp.Or(r.cfg.WALDir, datadir.InMember(r.cfg.DataDir, datadir.WAL))
	starts, err := wal.Positions(r.cfg.FS, dir)
	for i, at := range starts {
		if i+1 < len(starts) && starts[i+1].Index <= from {
			continue
		}
		var log *wal.Found
		log, err = wal.Look(r.cfg.FS, dir, at, wal.Options{Shared: true})
		if err != nil {
			continue // the log has a gap where a leader's snapshot was installed
		}
		for _, e := range slices.Insert(log.Replay.Entries, 0, wal.Entry{Index: at.Index, Term: at.Term}) {
			if from <= e.Index && e.Index <= to {
				entries = append(entries, &raftpb.Entry{
					Type: raftpb.EntryType(e.Type).Enum(), Term: new(e.Term), Index: new(e.Index), Data: bytes.Clone(e.Data),
				})
			}
		}
		return entries, log.Close()
	}
	return nil, err
}

// prepend lets the log begin after the first of the entries, if it begins after the last one now.
func (s *logStorage) prepend(entries []*raftpb.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	first, _ := s.FirstIndex() // a storage in memory never fails
	last, _ := s.LastIndex()
	term, _ := s.Term(first - 1)
	if end := entries[len(entries)-1]; end.GetIndex() != first-1 || end.GetTerm() != term {
		return nil
	}
	held, _ := s.Entries(first, last+1, math.MaxUint64) // an error means that there are none
	state, conf, _ := s.InitialState()
	current, _ := s.Snapshot()
	s.MemoryStorage = etcdraft.NewMemoryStorage()
	err := s.install(&raftpb.SnapshotMetadata{Index: entries[0].Index, Term: entries[0].Term, ConfState: conf})
	s.current = current.GetMetadata()
	return errors.Join(err, s.SetHardState(state), s.append(slices.Concat(entries[1:], held)))
}
