package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/raft/wal"
	"pando/snapshot"
)

// survey is what there is of a member, before anything is opened.
type survey struct {
	log       bool // there is one where the configuration says
	snapshots bool
	lived     bool // the member has had a log, here or elsewhere
	snapDir   bool // member/snap is there
	note      *note
}

func look(cfg Config, l layout) (*survey, error) {
	s := &survey{}
	var err error
	if s.log, err = wal.Exists(cfg.FS, l.wal); err != nil {
		return nil, fmt.Errorf("%w: %s cannot be read: %w", ErrDataDir, l.wal, err)
	}
	if s.note, err = readNote(cfg, l); err != nil {
		return nil, err
	}
	files, err := cfg.FS.ReadDir(l.snap)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s cannot be read: %w", ErrDataDir, l.snap, err)
	}
	s.snapDir = err == nil
	for _, e := range files {
		_, snap := snapshot.ParseName(e.Name())
		s.snapshots = s.snapshots || snap
	}
	// A log is made before member/snap is. Both may have been made by hand, empty, for a member
	// that is to come.
	usual, err := present(cfg.FS, l.usual)
	s.lived = s.snapDir && (s.note != nil || !usual || len(files) > 0)
	return s, err
}

// checkLog refuses the log that is there if it is not the one that this member wrote to last.
func checkLog(cfg Config, l layout, s *survey) error {
	if l.wal == l.usual && s.note == nil {
		return nil
	}
	owner, written, err := wal.Owner(cfg.FS, l.wal)
	if err != nil {
		return err
	}
	n := s.note
	switch {
	case n == nil && !s.snapDir:
		return fmt.Errorf("%w: %s holds the log of %s, and %s holds nothing of that member. Is its disk mounted, and --data-dir right? "+
			"To serve what the log alone has, create %s; to start afresh, give --wal-dir an empty directory", errDamaged, l.wal, whose(owner), cfg.DataDir, l.snap)
	case n != nil && n.Cluster == hex(owner.ClusterID) && n.Member != hex(owner.NodeID) && s.repairedHere(cfg, l):
		return fmt.Errorf("%w: %w: %s has the log of %s, and %s belongs to member %s",
			ErrDataDir, datadir.ErrMixed, l.wal, whose(owner), cfg.DataDir, n.Member)
	case s.mismatched(cfg, l, owner):
		return fmt.Errorf("%w: the log in %s was not written with the data in %s: most likely %w. "+
			"Mount both. If you have moved the files and know that they belong together, remove %s and %s",
			ErrDataDir, l.wal, cfg.DataDir, datadir.ErrNotMounted, noteFile(l), dataNote(cfg, l).Path)
	case n == nil:
		return checkOther(cfg, l, owner, written, l.usual)
	case owner != (wal.Metadata{}) && (n.Member != hex(owner.NodeID) || n.Cluster != hex(owner.ClusterID)):
		return fmt.Errorf("%w: the log in %s is that of %s, and %s belongs to member %s of cluster %s, whose log was in %s. %s",
			ErrDataDir, l.wal, whose(owner), cfg.DataDir, n.Member, n.Cluster, n.WALDir, setWALDir(l, n.WALDir))
	case samePlace(cfg.FS, n.WALDir, l.wal):
		return nil
	case older(written, n.Since):
		return fmt.Errorf("%w: the log in %s is an old copy: since %s this member has had it in %s. %s",
			ErrDataDir, l.wal, n.Since.Format(time.RFC3339), n.WALDir, setWALDir(l, n.WALDir))
	}
	if err := checkOther(cfg, l, owner, written, n.WALDir); err != nil {
		return fmt.Errorf("%w. If %s and %s are copies for a separate server, remove %s instead",
			err, cfg.DataDir, l.wal, noteFile(l))
	}
	return nil
}

// repairedHere reports whether the log is in its noted place, and a repair has left files on either disk.
func (s *survey) repairedHere(cfg Config, l layout) bool {
	withData, _ := present(cfg.FS, filepath.Join(cfg.DataDir, datadir.SetAside))
	withLog, _ := present(cfg.FS, filepath.Join(l.wal, datadir.SetAside))
	return (withData || withLog) && samePlace(cfg.FS, s.note.WALDir, l.wal)
}

// checkOther refuses the log that is there, which was last written to at written, if the one in
// another place is somebody else's or newer.
func checkOther(cfg Config, l layout, owner wal.Metadata, written time.Time, place string) error {
	if samePlace(cfg.FS, place, l.wal) {
		return nil
	}
	other, last, err := wal.Owner(cfg.FS, place)
	unknown := wal.Metadata{}
	switch {
	case errors.Is(err, wal.ErrNoWAL), errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("%w: %s may hold a later log and cannot be read: %w", ErrDataDir, place, err)
	case owner != other && owner != unknown && other != unknown:
		err = fmt.Errorf("the log in %s is that of %s, and the one in %s that of %s", l.wal, whose(owner), place, whose(other))
	case older(written, last):
		err = fmt.Errorf("the log in %s was last written to at %s, and the one in %s at %s: starting with the older one would forget acknowledged writes",
			l.wal, written.Format(time.RFC3339), place, last.Format(time.RFC3339))
	default:
		return nil
	}
	return fmt.Errorf("%w: %w. %s, or move the one away that is not to be served", ErrDataDir, err, setWALDir(l, place))
}

// older compares when logs were written to. Some tools that copy files keep the time without its
// fraction.
func older(written, than time.Time) bool {
	if written.Nanosecond() == 0 {
		than = than.Truncate(time.Second)
	}
	return written.Before(than)
}

// checkNoLog refuses to begin a new log where the member has one elsewhere, or has had one.
func checkNoLog(cfg Config, l layout, s *survey) error {
	places := []string{l.usual}
	if s.note != nil {
		places = []string{s.note.WALDir, l.usual}
	}
	for _, place := range places {
		found, err := wal.Exists(cfg.FS, place)
		if err != nil {
			return fmt.Errorf("%w: %s may hold the log and cannot be read: %w", ErrDataDir, place, err)
		}
		if found {
			return fmt.Errorf("%w: the log of this member is in %s, and %s holds none. %s, or stop the server that uses the log and move its files",
				ErrDataDir, place, l.wal, setWALDir(l, place))
		}
	}
	if !s.lived {
		return nil
	}
	class := ErrDataDir
	if s.logIsLost(cfg, l) {
		class = errDamaged
	}
	if db := filepath.Join(l.snap, datadir.Database); s.note == nil && !s.snapshots && isBolt(cfg.FS, db) {
		return fmt.Errorf("%w: %s is there but %s holds no log. If there was one, put it back (is --wal-dir missing, or a disk not mounted?): "+
			"starting without it would forget acknowledged writes. If etcd left the file when it failed to join a cluster, "+
			"move %s out of the data directory. If the file is all that you have, such as one of `etcdctl snapshot save`, "+
			"run: pando restore %s --skip-hash-check --data-dir EMPTY-DIRECTORY", class, db, l.wal, l.member, db)
	}
	where := ""
	if s.note != nil {
		where = fmt.Sprintf(" It was in %s.", s.note.WALDir)
	} else if stray, err := findStray(cfg.FS, l, cfg.DataDir, l.wal); err != nil {
		return err
	} else if stray != nil {
		where = " " + stray.String() + "."
	}
	holds := "is there"
	if s.snapshots {
		holds = "holds snapshots"
	}
	return fmt.Errorf("%w: %s %s but %s holds no log.%s Starting without it would forget acknowledged writes. "+
		"Put the log back (is --wal-dir missing, or a disk not mounted?), or restore a backup; to begin without the data, or if there never was any, move %s out of the data directory",
		class, l.snap, holds, l.wal, where, l.member)
}

// logIsLost reports whether the member's last log was in the place where none is now, and nothing
// suggests that it was moved or that a disk is not mounted.
func (s *survey) logIsLost(cfg Config, l layout) bool {
	dir, _ := present(cfg.FS, l.wal)
	if s.note != nil {
		return dir && samePlace(cfg.FS, s.note.WALDir, l.wal)
	}
	wouldNote, _ := present(cfg.FS, filepath.Join(l.member, datadir.Founding)) // etcd notes no --wal-dir
	stray, _ := findStray(cfg.FS, l, l.member)
	return l.wal == l.usual && (dir || wouldNote) && (stray == nil || filepath.Base(stray.path) == datadir.Past)
}

// whose names the member that a log belongs to.
func whose(md wal.Metadata) string {
	if md == (wal.Metadata{}) {
		return "an unknown member"
	}
	return fmt.Sprintf("member %s of cluster %s", hex(md.NodeID), hex(md.ClusterID))
}

// hex prints an ID as etcd does.
func hex(id uint64) string { return strconv.FormatUint(id, 16) }

// setWALDir says how to have the log in a place.
func setWALDir(l layout, place string) string {
	if place == l.usual {
		return "Start without --wal-dir"
	}
	return "Start with --wal-dir " + place
}

// samePlace reports whether two names lead to the same directory.
func samePlace(f fsys.FS, a, b string) bool {
	if datadir.Absolute(a) == datadir.Absolute(b) {
		return true
	}
	first, err := f.Stat(a)
	if err != nil {
		return false
	}
	second, err := f.Stat(b)
	return err == nil && os.SameFile(first, second)
}
