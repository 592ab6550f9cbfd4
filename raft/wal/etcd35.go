package wal

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"

	"pando/internal/host/fsys"
)

// A bar is a record in the header of a segment that keeps etcd 3.5 from starting, and no other
// reader. It is a snapshot record for index 0 with a number in field 3. etcd 3.5 expects a message
// there, and ends before it writes to the log. Earlier versions do not know the field.
//
// With another type the same data is an empty hard state, which the header's own state replaces.
// The running checksum does not cover types, so a bar can be lifted in place.
var barData = appendNumbers(nil, 0, 0, 0)

// BarEtcd35 durably keeps etcd 3.5 from reading the log, until AdmitEtcd35. It does nothing once a
// snapshot has released the first segment. Errors are those of Append.
func (w *WAL) BarEtcd35() error {
	if w.dead != nil {
		return w.dead
	}
	if w.segments[0].seq > 0 {
		return nil
	}
	for _, s := range w.segments {
		if _, at, err := s.findBar(); at > 0 || err != nil {
			return err
		}
	}
	if err := w.tidy(); err != nil {
		return err
	}
	w.barring = true
	defer func() { w.barring = false }()
	return w.cut(0)
}

// BarLike calls BarEtcd35 if the log in dir has a bar. A server may be writing there.
func (w *WAL) BarLike(dir string) error {
	all, err := list(w.fs, dir)
	if err != nil {
		return err
	}
	for _, s := range all {
		switch _, at, err := s.readBar(w.fs, dir); {
		case err != nil:
			return err
		case at > 0:
			return w.BarEtcd35()
		}
	}
	return nil
}

// AdmitEtcd35 durably lifts the bars of the log in dir, which no process may have open. Each takes
// a write within one sector.
func AdmitEtcd35(f fsys.FS, dir string) error {
	all, err := list(f, dir)
	if err != nil {
		return err
	}
	for _, s := range all {
		if err := s.liftBar(f, dir); err != nil {
			return err
		}
	}
	return nil
}

// liftBar opens a segment for writing only if it has a bar: an overlay file system would copy it.
func (s *segment) liftBar(f fsys.FS, dir string) (err error) {
	header, at, err := s.readBar(f, dir)
	if at == 0 || err != nil {
		return err
	}
	if err := s.open(f, dir, os.O_RDWR, true); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeAll([]*segment{s})) }()
	header[at] = typeState
	putPreamble(header, len(header), s.seq, 0)
	if n, err := s.file.WriteAt(header, 0); err != nil || n < len(header) {
		return cmp.Or(err, io.ErrShortWrite)
	}
	return s.file.Datasync()
}

// readBar is findBar for a segment of a listing.
func (s *segment) readBar(f fsys.FS, dir string) (header []byte, at int, err error) {
	if err := s.open(f, dir, os.O_RDONLY, false); err != nil {
		return nil, 0, err
	}
	header, at, err = s.findBar()
	return header, at, errors.Join(err, closeAll([]*segment{s}))
}

// findBar returns the header of a segment, and where in it the type of a bar is; 0 if it has none.
func (s *segment) findBar() (header []byte, at int, err error) {
	b := make([]byte, sector)
	if _, err := s.file.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, 0, err
	}
	m, ok := parsePreamble(b, s.seq, 0)
	if !ok || m.length > sector || !m.whole(b[:m.length]) {
		return nil, 0, nil // etcd wrote it, or Look will report the damage
	}
	for off := int64(0); off+frameSize <= m.length; {
		length, _, ok := parseFrame(b[off:])
		begin, end := off+frameSize, off+frameSize+length
		if !ok || end > m.length {
			break
		}
		r, ok := parseRecord(b[begin:end])
		if ok && off > 0 && r.typ == typeSnapshot && bytes.Equal(r.data, barData) {
			return b[:m.length], int(begin) + 1, nil // after the tag
		}
		off = end
	}
	return nil, 0, nil
}
