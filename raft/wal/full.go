package wal

import (
	"errors"
	"fmt"
	"io/fs"

	"pando/internal/host/fsys"
)

// A disk can be full in the middle of a write, although the segment has its final size: file systems that copy on write
// need new room for bytes that are overwritten, and so does every one that lets files share blocks, once a log was copied
// like that. The failure may also come with the sync. Nothing of the batch counts then. It is written again as a whole,
// because pages that could not be written may pass for clean, or what there is of it is erased.

// failed is what an error in the middle of a write means: ErrNoSpace, or the end of the log.
func (w *WAL) failed(err error) error {
	if w.dead != nil || errors.Is(err, ErrNoSpace) {
		return err
	}
	if fsys.NoRoom(err) || w.watched && errors.Is(err, fs.ErrNotExist) { // a name is gone, but no byte
		return fmt.Errorf("%w: %w", ErrNoSpace, err)
	}
	return w.die(err)
}

// tidy finishes what a full disk left unfinished, before anything else is written: a new segment whose name may not be
// durable, and a batch of which parts may be on disk.
func (w *WAL) tidy() error {
	if w.unnamed {
		if err := w.fs.SyncDir(w.dir); err != nil {
			return w.failed(err)
		}
		w.unnamed = false
	}
	if w.unsure {
		if err := w.writeAgain(); err != nil {
			return w.failed(err)
		}
		w.unsure = false
	}
	if w.spoiled > 0 {
		if err := w.erase(); err != nil {
			return w.failed(err)
		}
	}
	return nil
}

// erase puts a filler and zeros in the place of a batch that failed, as they were before it.
func (w *WAL) erase() error {
	s := w.current()
	var e encoder
	e.reset(w.crc)
	e.filler(s.size - w.off)
	b := e.buf[preambleRoom:]
	if short := w.spoiled - int64(len(b)); short > 0 {
		b = append(b, make([]byte, short)...)
	}
	w.owed = w.owed || w.lazy // it was erased, too
	w.lazy = false
	return w.put(b, true)
}

// takeOver writes the zeros from an offset to the end of the segment anew, as far as there is room, so that they no
// longer share blocks with a copy: what comes next needs no room then, on most file systems.
func (w *WAL) takeOver(from int64) error {
	s := w.current()
	if !s.file.InPlace() {
		return nil
	}
	if err := fillZeros(s.file, from, s.size, nil); !fsys.NoRoom(err) {
		return err
	}
	return nil // zeros are left, some old and some new
}
