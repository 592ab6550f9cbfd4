package past

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"pando/internal/host/fsys"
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
	extract   bool   // it takes the place of segments
}

func (f file) path() string { return filepath.Join(f.dir, f.name) }

// listFiles returns the files that parse knows, oldest first. One that is moved to a later
// directory meanwhile is listed once. A directory that cannot be read counts as empty.
func listFiles(from fsys.FS, dirs []string, parse func(name string) (file, bool)) []file {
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
	all := slices.Collect(maps.Values(found))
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
	s := stock{
		snapshots: listFiles(p.o.FS, []string{p.o.SnapDir, p.dir}, func(name string) (file, bool) {
			m, ok := snapshot.ParseName(name)
			return file{index: m.Index, term: m.Term}, ok
		}),
		segments: listFiles(p.o.FS, []string{p.o.WALDir, p.dir, p.logDir}, func(name string) (f file, ok bool) {
			f.seq, f.index, ok = wal.ParseName(name)
			return f, ok
		}),
	}
	for _, f := range p.extracts().files() { // listed last, so they have the segments that went meanwhile
		if f.extract = true; f.index == 1 {
			f.index = 0 // as in the name of the first segment
		}
		at := 0
		if f.index > 0 {
			at = lastUpTo(s.segments, f.index-1) + 1
		}
		s.segments = slices.Insert(s.segments, at, f)
	}
	return s
}

// follows reports whether nothing is known to be missing between two files of the log.
func (f file) follows(before file) bool { return f.extract || before.extract || f.seq == before.seq+1 }

// bases returns where a replay can begin, oldest first: the snapshots after which no segment is
// missing. A base without a name is the empty state before the first entry.
func (s stock) bases() []file {
	if len(s.segments) == 0 {
		return nil
	}
	first := len(s.segments) - 1
	for first > 0 && s.segments[first].follows(s.segments[first-1]) {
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

// readLog visits the entries after one committed position, up to another. Where it reads an extract,
// one empty entry stands for many.
func (p *Past) readLog(from, to wal.Position, visit func(wal.Entry) error) error {
	advance := func(e wal.Entry) error {
		from = wal.Position{Index: e.Index, Term: e.Term}
		return visit(e)
	}
	for failures := 0; from.Index < to.Index; {
		all, before := p.stock().segments, from
		var err error
		switch i := lastUpTo(all, from.Index+1); {
		case i < 0 || failures == 2: // after the first, an extract may have taken the segment's place
			return wal.ErrGap
		case all[i].extract:
			err = p.readExtract(all[i], from, to, advance)
		default:
			err = p.readSegments(all[i:], from, p.endOfSegments(all[i:], to), advance)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if failures++; from != before {
			failures = 0
		}
	}
	return nil
}

func (p *Past) readExtract(f file, from, to wal.Position, visit func(wal.Entry) error) error {
	for e := range p.entriesOf(f) {
		if e.Index <= from.Index {
			continue
		}
		if e.Index > to.Index {
			e = wal.Entry{Index: to.Index, Term: to.Term}
		}
		if err := visit(e); err != nil || e.Index == to.Index {
			return err
		}
	}
	return nil
}

// endOfSegments returns the position before the first extract, unless that is after to. An extract
// begins only within a term.
func (p *Past) endOfSegments(all []file, to wal.Position) wal.Position {
	if i := slices.IndexFunc(all, func(f file) bool { return f.extract }); i >= 0 && all[i].index <= to.Index {
		for first := range p.entriesOf(all[i]) {
			return wal.Position{Index: first.Index - 1, Term: first.Term}
		}
	}
	return to
}

// readSegments returns fs.ErrNotExist if the segments end too early, or one is gone.
func (p *Past) readSegments(all []file, from, to wal.Position, visit func(wal.Entry) error) error {
	r := wal.NewReader(from, to, visit)
	for i := 0; !r.Done(); i++ {
		if i == len(all) || all[i].extract {
			return fs.ErrNotExist
		}
		opened, err := p.openSegment(all[i])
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
	return nil, fs.ErrNotExist
}

// ReadLog visits all entries after one committed position, up to another. It returns wal.ErrGap if
// some are gone, or are left only in an extract.
func (p *Past) ReadLog(from, to wal.Position, visit func(wal.Entry) error) error {
	all := p.stock().segments
	first := lastUpTo(all, from.Index+1)
	if first < 0 {
		return wal.ErrGap
	}
	err := p.readSegments(all[first:], from, to, visit)
	if errors.Is(err, fs.ErrNotExist) {
		return wal.ErrGap
	}
	return err
}
