package wal

import (
	"errors"
	"hash/crc32"
	"io"
	"os"

	"pando/internal/host/fsys"
)

// Fingerprint stands for an entry. It is the same on all members that have that entry.
type Fingerprint struct {
	Index, Term uint64
	Sum         uint32 // 0 for changes of members, of which each founder writes its own
}

// LastCommitted returns the last entry up to an index that the log in dir proves to be committed, or
// zero. It reads about one segment, beside a server that writes, and takes no lock.
func LastCommitted(f fsys.FS, dir string, upTo uint64) (Fingerprint, error) {
	all, err := list(f, dir)
	first := startFor(all, upTo)
	// A segment that has just begun may have no such entry yet.
	for from := first; err == nil && from >= max(0, first-1); from-- {
		p := proof{upTo: upTo}
		for i := from; err == nil && i < len(all) && !p.done; i++ {
			if err = all[i].open(f, dir, os.O_RDONLY, false); err == nil {
				err = errors.Join(p.read(all[i]), closeAll(all[i:i+1]))
			}
		}
		if p.proven.Index > 0 {
			return p.proven, nil
		}
	}
	return Fingerprint{}, err
}

// proof follows the records of a log for LastCommitted.
type proof struct {
	upTo    uint64
	last    Position      // of the last entry
	pending []Fingerprint // a later record may replace them
	proven  Fingerprint
	done    bool
}

func (p *proof) read(s *segment) error {
	for sc := newScanner(s, 0, false); !p.done; {
		rec, err := sc.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil && asBad(err) == nil {
			return err
		}
		p.done = err != nil || !p.take(rec)
	}
	return nil
}

// take reports whether later records can prove more.
func (p *proof) take(rec record) bool {
	switch rec.typ {
	case typeEntry:
		e, ok := parseEntry(rec.data)
		p.add(e)
		return ok
	case typeSnapshot: // a leader's replaces entries, which stay in the file
		v, ok := numbers(rec.data)
		if len(p.pending) > 0 && p.pending[0].Index <= v[0] && v[1] != p.last.Term {
			p.pending = nil
		}
		return ok
	case typeState:
		v, ok := numbers(rec.data)
		term, commit := v[0], v[2]
		// Only a log that ends in a leader's term is known to be a part of that leader's log.
		for ok && term == p.last.Term && len(p.pending) > 0 && p.pending[0].Index <= commit {
			p.proven, p.pending = p.pending[0], p.pending[1:]
		}
		return ok && (commit < p.upTo || len(p.pending) > 0)
	}
	return true
}

func (p *proof) add(e Entry) {
	for n := len(p.pending); n > 0 && (p.pending[n-1].Index >= e.Index || e.Index > p.last.Index+1); n-- {
		p.pending = p.pending[:n-1]
	}
	if p.last = (Position{e.Index, e.Term}); e.Index > p.upTo {
		return
	}
	if e.Type != 0 {
		e.Data = nil
	}
	p.pending = append(p.pending, Fingerprint{e.Index, e.Term, crc32.ChecksumIEEE(e.Data)})
}
