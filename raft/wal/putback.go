package wal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
)

// checkName returns nil if a name leads to an open file, fs.ErrNotExist if it leads nowhere, and
// datadir.ErrDisplaced if it leads to another file.
func checkName(f fsys.FS, name string, file fsys.File) error {
	named, err := f.Stat(name)
	if err != nil {
		return err
	}
	open, err := file.Stat()
	if err == nil && open.Sys() != nil && !os.SameFile(named, open) {
		return datadir.Taken(name)
	}
	return err
}

func (w *WAL) checkName(s *segment) error {
	return checkName(w.fs, filepath.Join(w.dir, s.name), s.file)
}

// CheckNames returns an error unless each open segment still has its name. From its first call on
// the log waits for PutBack, with ErrNoSpace, before it goes on after a segment without a name.
func (w *WAL) CheckNames() error {
	w.watched = true
	for _, s := range slices.Backward(w.segments) {
		if err := w.checkName(s); err != nil {
			return err
		}
	}
	return nil
}

// PutBack durably copies the open segments that were removed into the directory, which has to exist,
// and goes on in the copies. The newest comes first: a crash must not leave what looks like a shorter
// log. Beside a segment of another log it changes nothing, and returns datadir.ErrDisplaced.
func (w *WAL) PutBack() error {
	if w.dead != nil || w.CheckNames() == nil {
		return w.dead
	}
	if err := w.checkAlone(); err != nil {
		return err
	}
	for _, s := range slices.Backward(w.segments) {
		err := w.checkName(s)
		if errors.Is(err, fs.ErrNotExist) {
			err = w.copyBack(s)
		}
		if err != nil {
			return err
		}
	}
	if prepared, _, err := w.prep.take(w.size); err == nil {
		discard(w.fs, prepared) // it has probably lost its name, too
	}
	return nil
}

// checkAlone returns nil if each segment in the directory is open here, or was released.
func (w *WAL) checkAlone() error {
	all, err := list(w.fs, w.dir)
	for i := 0; i < len(all) && err == nil; i++ {
		s := all[i]
		if at := slices.IndexFunc(w.segments, func(open *segment) bool { return open.name == s.name }); at >= 0 {
			err = w.checkName(w.segments[at])
		} else if !w.wasReleased(s) {
			err = datadir.Taken(filepath.Join(w.dir, s.name))
		}
	}
	return err
}

func (w *WAL) wasReleased(s *segment) bool {
	if s.seq >= w.segments[0].seq || s.open(w.fs, w.dir, os.O_RDWR, true) != nil {
		return false
	}
	defer s.file.Close()
	own, _ := numbers(w.metadata)
	md, _ := s.metadata() // zero for a damaged one
	return md == Metadata{} || md == Metadata{NodeID: own[0], ClusterID: own[1]}
}

// copyBack locks the copy first, which keeps other servers from starting in the directory.
func (w *WAL) copyBack(s *segment) error {
	file, err := w.fs.OpenFile(filepath.Join(w.dir, "copy"+scratchSuffix), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	file.InPlace()
	if err = file.Lock(); err == nil {
		_, err = io.Copy(file, io.NewSectionReader(s.file, 0, s.size))
	}
	if err = errors.Join(err, file.Sync()); err == nil {
		err = w.fs.Rename(file.Name(), filepath.Join(w.dir, s.name))
	}
	if err != nil {
		discard(w.fs, file)
		return fmt.Errorf("writing %s anew: %w", s.name, err)
	}
	s.file.Close()
	s.file, w.unnamed = file, true
	return w.tidy()
}
