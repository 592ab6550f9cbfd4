package past

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"pando/fsys"
	"pando/raft/wal"
	"pando/snapshot"
)

// file is a snapshot, a log segment or a part of a journal.
type file struct {
	dir, name string
	size      int64
	index     uint64 // in the log: the last entry of a snapshot, the first one of the others
	term      uint64 // of a snapshot
	seq       uint64 // of a segment
}

func (f file) path() string { return filepath.Join(f.dir, f.name) }

// listFiles returns the files that parse knows, oldest first. One that is moved to a later
// directory meanwhile is listed once. A directory that cannot be read counts as empty.
func listFiles(from fsys.FS, dirs []string, parse func(name string) (file, bool)) (all []file) {
	found := map[string]file{}
	for _, dir := range dirs {
		entries, _ := from.ReadDir(dir)
		for _, e := range entries {
			f, ok := parse(e.Name())
			if !ok {
				continue
			}
			if info, err := e.Info(); err == nil {
				f.dir, f.name, f.size = dir, e.Name(), info.Size()
				found[f.name] = f
			}
		}
	}
	for _, f := range found {
		all = append(all, f)
	}
	slices.SortFunc(all, func(a, b file) int { return cmp.Or(cmp.Compare(a.seq, b.seq), cmp.Compare(a.index, b.index)) })
	return all
}

// lastUpTo is the position of the last file whose index is not after the given one, or -1.
func lastUpTo(all []file, index uint64) int {
	for i, f := range slices.Backward(all) {
		if f.index <= index {
			return i
		}
	}
	return -1
}

// stock is the snapshots and the log at one moment, both those in use and those that are retired.
type stock struct{ snapshots, segments []file }

func (p *Past) stock() stock {
	return stock{
		snapshots: listFiles(p.o.FS, []string{p.o.SnapDir, p.dir}, func(name string) (file, bool) {
			m, ok := snapshot.ParseName(name)
			return file{index: m.Index, term: m.Term}, ok
		}),
		segments: listFiles(p.o.FS, []string{p.o.WALDir, p.dir, p.logDir}, func(name string) (f file, ok bool) {
			f.seq, f.index, ok = wal.ParseName(name)
			return f, ok
		}),
	}
}

// bases returns where a replay can begin, oldest first: the snapshots after which no segment is
// missing. A base without a name is the empty state before the first entry.
func (s stock) bases() []file {
	if len(s.segments) == 0 {
		return nil
	}
	first := len(s.segments) - 1
	for first > 0 && s.segments[first-1].seq == s.segments[first].seq-1 {
		first--
	}
	return slices.DeleteFunc(append([]file{{}}, s.snapshots...), func(f file) bool {
		return f.index < s.segments[first].index
	})
}

func (p *Past) retired(f file) bool { return f.dir == p.dir || f.dir == p.logDir }

// loadSnapshot passes the state in a snapshot to use. It may have been retired since it was listed.
func (p *Past) loadSnapshot(f file, use func(io.Reader) error) (err error) {
	for _, dir := range []string{f.dir, p.dir} {
		named := snapshot.File{Name: filepath.Join(dir, f.name), Meta: snapshot.Meta{Index: f.index, Term: f.term}}
		if _, err = snapshot.Load(p.o.FS, named, use); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return err
}

// readLog visits the entries after a base, up to a committed position.
func (p *Past) readLog(s stock, base file, to wal.Position, visit func(wal.Entry) error) error {
	r := wal.NewReader(wal.Position{Index: base.index, Term: base.term}, to, visit)
	for i := lastUpTo(s.segments, base.index); !r.Done(); i++ {
		if i < 0 || i == len(s.segments) {
			return wal.ErrGap
		}
		opened, err := p.openSegment(s.segments[i])
		if err != nil {
			return err
		}
		if err := errors.Join(r.Read(opened), opened.Close()); err != nil {
			return err
		}
	}
	return nil
}

// openSegment finds a segment that may have been retired since it was listed.
func (p *Past) openSegment(f file) (fsys.File, error) {
	for _, dir := range []string{f.dir, p.dir, p.logDir} {
		if opened, err := p.o.FS.OpenFile(filepath.Join(dir, f.name), os.O_RDONLY, 0); !errors.Is(err, fs.ErrNotExist) {
			return opened, err
		}
	}
	return nil, wal.ErrGap
}
