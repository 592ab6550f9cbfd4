package recovery

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/host/durable"
	"pando/internal/host/fsys"
	"pando/raft/wal"
)

// note says where the log of a member is that has it elsewhere than in member/wal, or on another
// file system there. It is in member/wal-dir, so that a start which finds no log, or an old copy of
// it, can name the right one. Nothing else depends on it, and etcd and earlier versions do not know
// it.
type note struct {
	WALDir  string    `json:"wal-dir"` // absolute
	Member  string    `json:"member"`
	Cluster string    `json:"cluster"`
	Since   time.Time `json:"since"` // the log has been written to after that
	partner
}

func noteFile(l layout) string { return filepath.Join(l.member, datadir.WALNote) }

// readNote returns nil if there is none, or none that can be understood.
func readNote(cfg Config, l layout) (*note, error) {
	f, err := cfg.FS.OpenFile(noteFile(l), os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	n := &note{}
	err = json.NewDecoder(io.LimitReader(f, 64<<10)).Decode(n)
	if err != nil || !filepath.IsAbs(n.WALDir) {
		cfg.Logger.Warn("ignoring a note about the place of the log, which cannot be understood", zap.String("file", f.Name()), zap.Error(err))
		return nil, nil
	}
	return n, nil
}

// updateNote makes both notes true, durably, or removes them where the log is in its usual place. It
// comes before the first write to the log. newPair is "" unless the log is new.
func updateNote(cfg Config, l layout, md wal.Metadata, newPair string) error {
	old, err := readNote(cfg, l)
	if err != nil {
		return err
	}
	if !apart(l) {
		if old == nil {
			return nil
		}
		return errors.Join(dataNote(cfg, l).Remove(), durable.Remove(cfg.FS, noteFile(l)))
	}
	old = cmp.Or(old, &note{})
	n := &note{WALDir: datadir.Absolute(l.wal), Member: hex(md.NodeID), Cluster: hex(md.ClusterID)}
	n.Pair = cmp.Or(newPair, partnerOfLog(cfg, l).Pair, old.Pair, rand.Text())
	n.Mount = datadir.MountOf(l.wal)
	sameLog := newPair == "" && old.WALDir == n.WALDir && old.Member == n.Member && old.Cluster == n.Cluster
	if sameLog {
		n.Since = old.Since
	}
	if *n != *old {
		err = durable.Replace(cfg.FS, noteFile(l), noteFile(l)+".tmp", 0o600, n.write)
	}
	if err == nil {
		err = noteData(cfg, l, n.Pair)
	}
	if sameLog {
		return nil // a member starts on a full disk too, and the next start tries again
	}
	return err
}

// MoveNote durably makes a data directory's note name the place to which its log was moved.
func MoveNote(disk fsys.FS, dataDir, walDir string) error {
	cfg := Config{FS: disk, DataDir: dataDir, Logger: zap.NewNop()}
	l := layoutOf(cfg)
	n, err := readNote(cfg, l)
	if n == nil {
		return err
	}
	n.WALDir = datadir.Absolute(walDir)
	return durable.Replace(disk, noteFile(l), noteFile(l)+".tmp", 0o600, n.write)
}

// CheckMount returns an error if the log is missing from a place that was on a mount point, and
// nothing is mounted there now. It changes nothing, and leaves all other findings to Open.
func CheckMount(cfg Config) error {
	l := layoutOf(cfg)
	s, err := look(cfg, l)
	if err != nil || s.log || s.note == nil || !samePlace(cfg.FS, s.note.WALDir, l.wal) {
		return nil
	}
	if mount := s.note.Mount; mount != "" && datadir.MountOf(mount) != mount {
		return fmt.Errorf("%w: %s holds no log, because %w at %s. Mount it. If it is lost, mount an "+
			"empty one, or move %s out of the data directory to begin without the data",
			ErrDataDir, l.wal, datadir.ErrNotMounted, mount, l.member)
	}
	return nil
}

// write takes the note's time from the clock that the times of files are by.
func (n *note) write(file fsys.File) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if n.Since.IsZero() {
		n.Since = info.ModTime().UTC()
	}
	e := json.NewEncoder(file)
	e.SetIndent("", "  ")
	return e.Encode(n)
}

// apart reports whether the log is not in member/wal, or on another file system there, which may
// not be mounted the next time.
func apart(l layout) bool {
	return l.wal != l.usual || datadir.MountOf(l.wal) != datadir.MountOf(l.member)
}
