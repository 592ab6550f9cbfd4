package scrub

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"pando/internal/host"
	"pando/internal/host/datadir"
	"pando/internal/host/durable"
	"pando/raft/wal"
)

// directory is held open, which tells a removal from a move.
type directory struct {
	path string
	// written is set if the member writes to open files in it. Those follow a move, so a new directory
	// would make the moved one an old copy, on which somebody is about to start the member.
	written bool
	held    *datadir.Held
}

// check returns fs.ErrNotExist if putBack is due, and datadir.ErrDisplaced if it must not be called.
func (d *directory) check() error {
	_, err := os.Stat(d.path)
	lost := d.held.Check()
	if lost == nil || (err != nil && !errors.Is(err, fs.ErrNotExist)) {
		return err
	}
	if errors.Is(lost, datadir.ErrHidden) || (d.written && errors.Is(lost, datadir.ErrDisplaced)) {
		return lost
	}
	entries, _ := os.ReadDir(d.path) // the history, or a person, may have made it again
	for _, e := range entries {
		if showsAnOwner(e.Name()) {
			return datadir.Taken(filepath.Join(d.path, e.Name()))
		}
	}
	return &fs.PathError{Op: "find", Path: d.path, Err: syscall.ENOENT}
}

// showsAnOwner reports whether a name in a new directory comes from another server, or from a restore.
func showsAnOwner(name string) bool {
	switch name {
	case datadir.Database, datadir.WALNote, datadir.Founding, datadir.PKI, datadir.Proxy,
		datadir.PendingBackup, datadir.Restoring, datadir.Member + datadir.BuildingSuffix:
		return true
	}
	return wal.IsSegment(name)
}

// putBack makes the directory, durably.
func (d *directory) putBack() error {
	err := durable.MakeDir(host.FS(), d.path)
	if err == nil {
		d.held.Close()
		d.held = datadir.Hold(d.path)
	}
	return err
}

// stamp changes when a directory, or a name in it, does. It is zero for one that is missing.
type stamp struct {
	inode    uint64
	modified int64
}

func stampOf(dir string) stamp {
	info, err := os.Stat(dir)
	if err != nil {
		return stamp{}
	}
	return stamp{info.Sys().(*syscall.Stat_t).Ino, info.ModTime().UnixNano()}
}
