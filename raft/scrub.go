package raft

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"pando/internal/host/datadir"
	"pando/raft/wal"
	"pando/snapshot"
)

// Scrub reads the newest snapshot and the log after it from the disk, beside the writers. An error
// of the class datadir.ErrDamaged means that a start could not read them; Rewrite heals that.
func (n *Node) Scrub(ctx context.Context) error {
	for {
		newest := n.snaps.newest.Load()
		if err := n.scrubFrom(ctx, newest); err == nil || n.snaps.newest.Load() == newest {
			return err
		} // else the files are no longer needed, and may have been removed
	}
}

func (n *Node) scrubFrom(ctx context.Context, newest *snapshot.File) error {
	var index uint64
	if newest != nil {
		if err := n.scrubSnapshot(*newest); err != nil {
			return fmt.Errorf("%s: %w", newest.Name, err)
		}
		index = newest.Meta.Index
	}
	var verify func(context.Context) error
	err := n.withLog(func(w *wal.WAL) error {
		verify = w.Verifier(index)
		return nil
	})
	if err != nil {
		return err
	}
	if err = verify(ctx); errors.Is(err, wal.ErrDamaged) {
		return datadir.Damaged(err)
	}
	return datadir.Unreadable(err)
}

func (n *Node) scrubSnapshot(f snapshot.File) error {
	file, err := n.cfg.FS.OpenFile(f.Name, os.O_RDONLY, 0)
	if err != nil {
		return datadir.Unreadable(err)
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return datadir.Unreadable(err)
	}
	_ = file.Forget() // where that fails, the cache is all that can be read
	found, err := snapshot.Verify(file, info.Size(), nil)
	if err == nil && found.Meta.Index != f.Meta.Index {
		err = fmt.Errorf("it covers index %d", found.Meta.Index)
	}
	return datadir.Damaged(err)
}

// withLog has the disk's goroutine call use between two batches.
func (n *Node) withLog(use func(*wal.WAL) error) error {
	return n.cfg.env.askDisk(n.disk, snapshotRecord{use: use})
}

// Rewrite durably writes the state anew, so that no start needs a snapshot or a log file that is
// there now. advance takes an entry without an effect through the log, so it needs a quorum: a
// start reads the segment that has the snapshot's own entry.
func (n *Node) Rewrite(ctx context.Context, advance func(context.Context) error) error {
	if err := advance(ctx); err != nil { // or each attempt would leave a segment
		return err
	}
	var first uint64
	err := n.withLog(func(w *wal.WAL) (err error) {
		first, err = w.Cut()
		return err
	})
	if err != nil {
		return err
	}
	index := first
	for range 2 { // a start falls back on the second newest
		for n.Status().Applied < index {
			if err := advance(ctx); err != nil {
				return err
			}
		}
		if err := n.AwaitSnapshot(ctx, index); err != nil {
			return err
		}
		index = n.snaps.newest.Load().Meta.Index + 1
	}
	return n.withLog(func(w *wal.WAL) error { // etcd reads all segments, needed or not
		_, err := w.Purge(first, min(n.cfg.MaxWALs, 1), n.cfg.Retire)
		return err
	})
}

// CheckFiles returns an error unless the log and the newest snapshot still have their names. It reads
// neither.
func (n *Node) CheckFiles() error {
	return cmp.Or(n.withLog((*wal.WAL).CheckNames), n.checkSnapshotName())
}

func (n *Node) checkSnapshotName() error {
	for f := n.snaps.newest.Load(); f != nil; f = n.snaps.newest.Load() {
		if _, err := n.cfg.FS.Stat(f.Name); err == nil || n.snaps.newest.Load() == f {
			return err
		}
	}
	return nil
}

// PutBackFiles durably writes what CheckFiles misses, into directories that exist. It needs no quorum.
func (n *Node) PutBackFiles(ctx context.Context) error {
	err := n.withLog((*wal.WAL).PutBack)
	if err == nil && n.disk.displaced() != nil {
		n.Suspend(datadir.ErrNotInPlace)
	}
	for err == nil && n.checkSnapshotName() != nil {
		changed := n.snaps.next()
		n.RequestSnapshot()
		n.apply.nudge()
		err = n.snaps.await(ctx, changed)
	}
	return err
}

// Suspend has the node take no entries, as on a full disk, until it is called with nil. For a reason
// of the class datadir.ErrDisplaced it writes no snapshots either.
func (n *Node) Suspend(why error) {
	if why == nil {
		n.disk.suspended.Store(nil)
	} else {
		n.disk.suspended.Store(&why)
	}
}

func (d *disk) displaced() error {
	if why := d.suspended.Load(); why != nil && errors.Is(*why, datadir.ErrDisplaced) {
		return *why
	}
	if hidden := d.n.cfg.Hidden; hidden != nil && hidden(d.n.meta.NodeID) {
		return datadir.ErrDisplaced
	}
	return nil
}
