package raft

import (
	"errors"
	"fmt"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"pando/raft/recovery"
)

// opened is what a node begins with: a member as it is on disk, and its log in memory.
type opened struct {
	*recovery.Opened
	storage *logStorage
}

// open restores a member or makes a new one.
func open(cfg Config, sm StateMachine) (*opened, error) {
	rc := recovery.Config{
		FS: cfg.FS, DataDir: cfg.DataDir, WALDir: cfg.WALDir,
		Bootstrap: cfg.Bootstrap, ForceNewCluster: cfg.ForceNewCluster, BeforeForce: cfg.BeforeForce,
		DatabaseIndex: cfg.DatabaseIndex, BeforeTakeOver: cfg.BeforeTakeOver,
		Log: cfg.walOptions(), Both: cfg.env.both, Logger: cfg.Logger,
	}
	if cfg.TakeOver != nil {
		rc.TakeOver = func() recovery.Trial { return cfg.TakeOver() }
	}
	found, err := recovery.Open(rc, sm)
	if err != nil {
		return nil, err
	}
	o := &opened{Opened: found, storage: newLogStorage(cfg)}
	err = o.remember()
	if err == nil && cfg.Restored != nil {
		err = o.restored(cfg)
	}
	if err == nil && cfg.DatabaseReaches != nil && cfg.DatabaseReaches() > o.State.Commit {
		cfg.fired("database commit")
		o.State.Commit = cfg.DatabaseReaches()
	}
	if err == nil {
		err = o.storage.SetHardState(&raftpb.HardState{
			Term: proto.Uint64(o.State.Term), Vote: proto.Uint64(o.State.Vote), Commit: proto.Uint64(o.State.Commit),
		})
	}
	if err != nil {
		return nil, errors.Join(err, o.WAL.Close())
	}
	return o, nil
}

// remember puts the log on disk into memory.
func (o *opened) remember() error {
	var err error
	if at := o.Snapshot.Meta; at.Index > 0 {
		err = o.storage.ApplySnapshot(&raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
			ConfState: o.Members, Index: proto.Uint64(at.Index), Term: proto.Uint64(at.Term),
		}})
	}
	return errors.Join(err, o.storage.append(o.Entries))
}

// restored tells the caller what the log covers.
func (o *opened) restored(cfg Config) error {
	last, err := o.storage.LastIndex()
	if err != nil {
		return err
	}
	if err := cfg.Restored(o.Snapshot.Meta.Index, last); err != nil {
		return fmt.Errorf("%w: %w", recovery.ErrDataDir, err)
	}
	return nil
}

// peers are the members whose first entries the library writes.
func (o *opened) peers() []etcdraft.Peer {
	var list []etcdraft.Peer
	for _, m := range o.Initial {
		list = append(list, etcdraft.Peer{ID: m.ID, Context: m.Context})
	}
	return list
}
