package wal

import (
	"errors"
	"fmt"
	"io"

	"pando/internal/host/fsys"
)

// ParseName reads the number of a segment, and the index of its first entry, from its name.
func ParseName(name string) (seq, index uint64, ok bool) {
	s, ok := parseName(name)
	return s.seq, s.index, ok
}

// ErrGap means that the log does not lead from one position to the other: a segment is missing or
// damaged, or the member has skipped entries with a snapshot from its leader.
var ErrGap = errors.New("the log has a gap")

// maxHeld bounds the bytes of entries that a Reader holds until it knows that they are committed.
const maxHeld = 128 << 20

// Reader passes on the entries between two committed positions, beside a server that writes. It
// takes no lock, and holds only those entries that a later record may still replace.
type Reader struct {
	replayer
	to    Position
	visit func(Entry) error
	crc   uint32
	held  int // bytes of Entries
}

// NewReader returns a Reader of the entries after from, up to and including to. The data of an
// entry never changes.
func NewReader(from, to Position, visit func(Entry) error) *Reader {
	return &Reader{replayer: replayer{from: from}, to: to, visit: visit}
}

// Done reports whether all entries have been visited.
func (r *Reader) Done() bool { return r.from.Index >= r.to.Index }

// Read goes through the next segment. The first is the last one that begins at or before from.
// The error is ErrGap, that of visit, or one of the file.
func (r *Reader) Read(file fsys.File) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	s := newScanner(&segment{file: file, size: info.Size()}, r.crc, true)
	s.seg.seq, _, _ = ParseName(info.Name())
	for n := 0; err == nil && !r.Done(); n++ {
		var rec record
		if rec, err = s.next(); err == nil {
			err = r.take(n, s.off, rec)
		}
	}
	r.crc = s.crc
	switch {
	case errors.Is(err, io.EOF):
		return nil
	case asBad(err) != nil:
		return fmt.Errorf("%w: %s, %w", ErrGap, info.Name(), err)
	}
	return err
}

func (r *Reader) take(n int, off int64, rec record) error {
	// A commit index counts from the next state on: its own batch may still replace entries.
	committed := r.State.Commit
	if err := r.add(n, off, rec); err != nil {
		return err
	}
	r.held += len(rec.data)
	wanted := r.to.Index - r.from.Index
	switch {
	case wanted <= uint64(len(r.Entries)) && r.Entries[wanted-1].Term == r.to.Term:
		return r.pass(r.to.Index) // logs that agree on an entry agree on all before it
	case rec.typ == typeState && r.orphan == nil:
		return r.pass(min(committed, r.to.Index-1))
	case r.held > maxHeld:
		return fmt.Errorf("%w: it does not say what was committed after index %d", ErrGap, r.from.Index)
	}
	return nil
}

// pass visits the entries up to an index.
func (r *Reader) pass(index uint64) error {
	for len(r.Entries) > 0 && r.Entries[0].Index <= index {
		e := r.Entries[0]
		r.Entries[0] = Entry{}
		r.Entries, r.from, r.fromTerm = r.Entries[1:], Position{Index: e.Index, Term: e.Term}, e.Term
		if err := r.visit(e); err != nil {
			return err
		}
	}
	r.held = 0
	for _, e := range r.Entries {
		r.held += len(e.Data)
	}
	return nil
}
