package wal

import (
	"errors"
	"io"
	"os"
	"time"

	"pando/internal/host/fsys"
)

// Owner says whose log dir holds and when it was last written to. It changes nothing and takes no lock. The Metadata is
// zero if the newest segment does not give it: Look says what is wrong. ErrNoWAL means that there is no log.
func Owner(f fsys.FS, dir string) (md Metadata, written time.Time, err error) {
	all, err := list(f, dir)
	if err != nil {
		return md, written, err
	}
	if len(all) == 0 {
		return md, written, ErrNoWAL
	}
	last := all[len(all)-1]
	if err := last.open(f, dir, os.O_RDONLY, false); err != nil {
		return md, written, err
	}
	info, err := last.file.Stat()
	if err == nil {
		written = info.ModTime()
		md, err = last.metadata()
	}
	return md, written, errors.Join(err, closeAll(all))
}

// metadata reads the second record of a segment, which holds it.
func (s *segment) metadata() (Metadata, error) {
	sc := newScanner(s, 0, false)
	_, err := sc.next()
	if err == nil {
		var rec record
		if rec, err = sc.next(); err == nil && rec.typ == typeMetadata {
			v, _ := numbers(rec.data)
			return Metadata{NodeID: v[0], ClusterID: v[1]}, nil
		}
	}
	if errors.Is(err, io.EOF) || asBad(err) != nil {
		err = nil
	}
	return Metadata{}, err
}

// IsSegment reports whether a file of that name is one of a log.
func IsSegment(name string) bool {
	_, ok := parseName(name)
	return ok
}
