package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"

	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/host/durable"
	"pando/internal/host/fsys"
	"pando/raft/wal"
)

// layout is where a member's files are.
type layout struct {
	member, wal, snap string
	usual             string // where the log is without --wal-dir
}

func layoutOf(cfg Config) layout {
	l := layoutIn(filepath.Join(cfg.DataDir, datadir.Member))
	if cfg.WALDir != "" && !samePlace(cfg.FS, cfg.WALDir, l.usual) {
		l.wal = cfg.WALDir
	}
	return l
}

func layoutIn(member string) layout {
	log := filepath.Join(member, datadir.WAL)
	return layout{member: member, wal: log, usual: log, snap: filepath.Join(member, datadir.Snap)}
}

// adoptOldLayout moves the directories of etcd 2.0, which lay straight in the
// data directory, to where later versions have them: snap first, because it is
// the log that tells an old layout. Each move is one rename, so a crash between
// them leaves something that the next start finishes. It returns where they are then.
func adoptOldLayout(cfg Config, l layout) (layout, error) {
	old := layoutIn(cfg.DataDir)
	if found, err := isOldLog(cfg, l, old.wal); err != nil || !found {
		return l, err
	}
	if isMember(cfg.FS, cfg.DataDir) {
		return l, fmt.Errorf("%w: %s is not a data directory but the member directory in one, with the log and the snapshots. "+
			"Start with --data-dir %s, or move it to a directory named member below the one that --data-dir names",
			ErrDataDir, cfg.DataDir, filepath.Dir(datadir.Absolute(cfg.DataDir)))
	}
	if l.wal != l.usual {
		return l, fmt.Errorf("%w: %s holds a log of etcd 2.0, which --wal-dir would ignore. Start without --wal-dir, or move the log to %s first",
			ErrDataDir, old.wal, l.wal)
	}
	var err error
	if info, missing := cfg.FS.Stat(old.snap); missing == nil && info.IsDir() {
		if l.snap, err = adopt(cfg, old.snap, l.snap); err != nil {
			return l, err
		}
	}
	l.wal, err = adopt(cfg, old.wal, l.wal)
	l.usual = l.wal
	return l, err
}

// isOldLog reports whether dir is the log of an old layout. A directory of that
// name that holds none is somebody else's, and one that --wal-dir names is in its place.
func isOldLog(cfg Config, l layout, dir string) (bool, error) {
	info, err := cfg.FS.Stat(dir)
	if err != nil || !info.IsDir() || samePlace(cfg.FS, dir, l.wal) {
		return false, nil
	}
	return wal.Exists(cfg.FS, dir)
}

// adopt moves a directory and returns where it is then. One in the lower layer of an overlay, which
// cannot be renamed, is used where it is.
func adopt(cfg Config, from, to string) (string, error) {
	if _, err := cfg.FS.Stat(to); err == nil {
		return "", fmt.Errorf("%w: both %s and %s exist; keep the one that is in use and move the other away", ErrDataDir, from, to)
	}
	member := filepath.Dir(to)
	if err := durable.MakeDir(cfg.FS, member); err != nil {
		return "", err
	}
	err := durable.Rename(cfg.FS, from, to)
	if errors.Is(err, syscall.EXDEV) {
		cfg.Logger.Warn("a directory of etcd 2.0 is used where it is: the file system does not let it be renamed", zap.String("directory", from))
		_ = cfg.FS.Remove(member) // empty, it would hide the old layout from an etcd 2.3
		return from, nil
	}
	if err != nil {
		return "", err
	}
	if err := cfg.FS.SyncDir(cfg.DataDir); err != nil {
		return "", err
	}
	cfg.Logger.Info("moved a directory of etcd 2.0 to the current layout", zap.String("from", from), zap.String("to", to))
	return to, nil
}

// makeDirs creates what is missing, durably, readable by the owner only.
func makeDirs(f fsys.FS, dirs ...string) error {
	for _, dir := range dirs {
		err := durable.MakeDir(f, dir)
		if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Op == "mkdir" {
			return fmt.Errorf("%w: %s cannot be created: %w", ErrDataDir, dir, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkWritable refuses directories in which no file could be made: the start would go well, and
// the next log file would not.
func checkWritable(l layout) error {
	for _, dir := range []string{l.snap, l.wal} {
		if err := fsys.Writable(dir); err != nil {
			return fmt.Errorf("%w: %w", ErrDataDir, err)
		}
	}
	return nil
}

// advise adds what the operator can do where the system does not let this process use a directory.
func advise(cfg Config, err error) error {
	if errors.Is(err, fs.ErrPermission) && !errors.Is(err, ErrDataDir) {
		err = fmt.Errorf("%w: %w", ErrDataDir, err)
	}
	return fsys.Advise(cfg.FS, err, cfg.DataDir, layoutOf(cfg).wal)
}
