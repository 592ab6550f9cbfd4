package recovery

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/raft/wal"
	"pando/snapshot"
)

// stray is data of an etcd or a Pando in a place where a member does not look for it. Somebody who
// starts a server above or beside it most likely means that data, and would find an empty server.
type stray struct {
	path string
	what string // that is there
	do   string // what somebody can do who wants it
}

func (s *stray) String() string { return fmt.Sprintf("%s %s. %s", s.path, s.what, s.do) }

const (
	strayDepth = 6    // how deep it is looked for: var/lib/etcd/default.etcd/member/wal
	strayReads = 1000 // directories that are read at most
)

// findStray looks for such data in the directories and below, nearest first, but not in the
// member's own snapshots; nil, nil if there is none.
func findStray(f fsys.FS, l layout, roots ...string) (*stray, error) {
	type place struct {
		dir   string
		depth int
	}
	var queue []place
	for _, root := range roots {
		queue = append(queue, place{datadir.Absolute(root), 0})
	}
	for reads := 0; len(queue) > 0 && reads < strayReads; reads++ {
		at := queue[0]
		queue = queue[1:]
		entries, err := f.ReadDir(at.dir)
		if err != nil {
			if errors.Is(err, fs.ErrNotExist) || at.depth > 0 && !suspicious(at.dir) {
				continue
			}
			return nil, fmt.Errorf("%w: there may be data in %s, which cannot be read: %w", ErrDataDir, at.dir, err)
		}
		if s := recognize(f, at.dir, entries, at.depth == 0); s != nil {
			return s, nil
		}
		for _, e := range entries {
			if name := filepath.Join(at.dir, e.Name()); at.depth < strayDepth && name != datadir.Absolute(l.snap) && leads(f, name, e, at.depth) {
				queue = append(queue, place{name, at.depth + 1})
			}
		}
	}
	return nil, nil
}

// leads reports whether an entry is a directory to look into. Hidden ones are the system's, such as
// .snapshot. Links are followed at the top only. What a repair has set aside there is not to be served.
func leads(f fsys.FS, name string, e fs.DirEntry, depth int) bool {
	if strings.HasPrefix(e.Name(), ".") || e.Name() == "lost+found" || depth == 0 && strings.HasPrefix(e.Name(), datadir.SetAside) {
		return false
	}
	if e.Type()&fs.ModeSymlink != 0 && depth == 0 {
		info, err := f.Stat(name)
		return err == nil && info.IsDir()
	}
	return e.IsDir()
}

// suspicious reports whether something that cannot be read has the name of a directory with data.
func suspicious(dir string) bool {
	name := filepath.Base(dir)
	return slices.ContainsFunc([]string{"etcd", "pando", "member"}, func(part string) bool { return strings.Contains(name, part) })
}

// recognize says what the files of a directory are; nil if they are nothing that matters here.
func recognize(f fsys.FS, dir string, entries []fs.DirEntry, top bool) *stray {
	old := 0
	for _, e := range entries {
		name := e.Name()
		if top && e.Type()&fs.ModeSymlink != 0 && suspicious(name) {
			if there, err := present(f, filepath.Join(dir, name)); err == nil && !there {
				return &stray{filepath.Join(dir, name), "is a link to a place that is not there", "Mount the disk that it leads to"}
			}
		}
		_, snap := snapshot.ParseName(name)
		switch {
		case e.IsDir():
		case snap, name == datadir.Database && filepath.Base(dir) == datadir.Snap:
			return part(f, dir, "holds snapshots of a member")
		case wal.IsSegment(name):
			return part(f, dir, "holds the log of a member")
		case name == datadir.WALNote && filepath.Base(dir) == datadir.Member: // before the first snapshot there is nothing else
			return &stray{filepath.Join(dir, name), "says where the log of a member is",
				"Start with --data-dir " + filepath.Dir(dir) + " and the --wal-dir that it names"}
		case name == "conf", name == "log":
			if old++; old == 2 {
				return &stray{dir, "is a data directory of etcd 0.4", "Start etcd 2.0 or 2.1 on it once, which converts it"}
			}
		case top && (filepath.Ext(name) == ".db" || strings.Contains(name, "snap")) && isBolt(f, filepath.Join(dir, name)):
			return &stray{filepath.Join(dir, name), "is a backup of the keys of etcd 3's own API",
				"To serve it, run: pando restore FILE --data-dir EMPTY-DIRECTORY"}
		}
	}
	return nil
}

// part describes a directory with log files or snapshots by what it is a part of.
func part(f fsys.FS, dir, what string) *stray {
	parent, name := filepath.Dir(dir), filepath.Base(dir)
	s := &stray{path: dir, what: what}
	switch {
	case name != datadir.WAL && name != datadir.Snap:
		s.do = "Log files belong in member/wal below --data-dir, or straight into --wal-dir, and snapshots into member/snap"
	case strings.HasPrefix(filepath.Base(filepath.Dir(parent)), datadir.ReplacedPrefix):
		s.do = "It is an earlier state. To serve it, run: pando restore " + filepath.Dir(parent) + " --data-dir EMPTY-DIRECTORY"
	case filepath.Base(parent) == datadir.Member:
		s.do = "Start with --data-dir " + filepath.Dir(parent)
	case isMember(f, parent):
		s.do = "Rename " + parent + " to member, below the directory that --data-dir names"
	default: // etcd 2.0
		s.do = "Start with --data-dir " + parent
	}
	return s
}

// isMember reports whether a directory with wal and snap is what has to be named member, and not a
// data directory of etcd 2.0, which has them in the same place.
func isMember(f fsys.FS, dir string) bool {
	etcd3, err := present(f, filepath.Join(dir, datadir.Snap, datadir.Database))
	rest, named := strings.CutPrefix(filepath.Base(datadir.Absolute(dir)), datadir.Member)
	return etcd3 && err == nil || named && (rest == "" || strings.ContainsAny(rest[:1], ".-_ ")) // member.old
}

// isBolt reports whether a file is a database of etcd 3.
func isBolt(f fsys.FS, name string) bool {
	file, err := f.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return false
	}
	defer file.Close()
	head := make([]byte, 20)
	n, _ := file.ReadAt(head, 0)
	return n == len(head) && binary.LittleEndian.Uint32(head[16:]) == 0xED0CDAED
}

// checkNew refuses to begin a new member where it could not write, before a discovery service or
// the other members hear of it, or where somebody has put data. It warns of a place that is not for
// it.
func checkNew(cfg Config, l layout) error {
	room := l.member
	if there, err := present(cfg.FS, room); err != nil || !there {
		room = cfg.DataDir
	}
	if err := errors.Join(fsys.Writable(room), fsys.Writable(l.wal)); err != nil {
		return fmt.Errorf("%w: %w", ErrDataDir, err)
	}
	if repaired, _ := present(cfg.FS, filepath.Join(cfg.DataDir, datadir.SetAside)); repaired {
		return nil // a member has lived here, and Config.Bootstrap founds no cluster on its files
	}
	roots := []string{cfg.DataDir}
	if l.wal != l.usual {
		roots = append(roots, l.wal)
	}
	s, err := findStray(cfg.FS, l, roots...)
	if err != nil {
		return err
	}
	if s != nil && !noteOfInterruptedStart(cfg, l, s) {
		return fmt.Errorf("%w: there is no member in %s, but %s. To begin with an empty server, choose an empty directory", ErrDataDir, cfg.DataDir, s)
	}
	for _, dir := range roots {
		if fsys.System(dir) {
			cfg.Logger.Warn("a new member begins in a directory that the whole system uses: give it one of its own, such as /var/lib/pando",
				zap.String("directory", dir))
		}
	}
	return nil
}

// noteOfInterruptedStart reports whether a stray is this member's note of its log, and the member has never run.
// create writes the note before the log, so a kill can leave only the note. The file of warnings shows that a
// member has run. The directory member/snap does not, because a copy may omit it while it is empty.
func noteOfInterruptedStart(cfg Config, l layout, s *stray) bool {
	_, err := cfg.FS.Stat(filepath.Join(l.member, datadir.Warnings))
	return s.path == datadir.Absolute(noteFile(l)) && errors.Is(err, fs.ErrNotExist)
}
