package wal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
)

// Verifier returns a function that reads from the disk what Look would need for a snapshot at
// index, as far as it has been written now. Any goroutine may call that beside Append. Its error is
// ErrDamaged, that of ctx, or one of the file system.
func (w *WAL) Verifier(index uint64) func(ctx context.Context) error {
	var needed []segment
	for _, s := range w.segments[max(0, startFor(w.segments, index)):] {
		needed = append(needed, *s)
	}
	end, puts, settled := w.off, w.puts.Load(), w.spoiled == 0
	return func(ctx context.Context) error {
		var crc uint32
		for i := 0; i < len(needed) && ctx.Err() == nil; i++ {
			s, last := &needed[i], i == len(needed)-1
			reached, err := w.readAgain(s, &crc)
			bad := asBad(err)
			switch {
			case err != nil && bad == nil:
				return err
			case last && reached >= end && (!settled || w.puts.Load() != puts): // the rest is being written
			case bad != nil:
				return fmt.Errorf("%w: %s, %w", ErrDamaged, s.name, bad)
			case reached == 0 || last && reached < end:
				return fmt.Errorf("%w: %s ends too early, at byte %d", ErrDamaged, s.name, reached)
			}
		}
		return ctx.Err()
	}
}

// readAgain opens a segment by its name, and returns how far its records are good. crc is the
// running value before and after it.
func (w *WAL) readAgain(s *segment, crc *uint32) (reached int64, err error) {
	if err := s.open(w.fs, w.dir, os.O_RDONLY, false); err != nil {
		return 0, err
	}
	defer s.file.Close()
	_ = s.file.Forget() // where that fails, the cache is all that can be read
	sc := newScanner(s, *crc, false)
	for err == nil {
		_, err = sc.next()
	}
	*crc = sc.crc
	// The zeros come back into the cache, or each append would have to read its page first.
	if _, unread := sc.dataEnd(sc.off); errors.Is(err, io.EOF) {
		err = unread
	}
	return sc.off, err
}

// Cut goes on in a new segment, durably. A snapshot at the returned index, or a later one, needs no
// earlier segment. If an error has ended the log, the next Append says so.
func (w *WAL) Cut() (index uint64, err error) {
	if w.dead != nil {
		return 0, w.dead
	}
	if _, err := w.fs.Stat(w.dir); err != nil {
		return 0, err
	}
	if err := w.tidy(); err != nil {
		return 0, err
	}
	prepared, _, err := w.prep.take(w.size)
	if err != nil {
		return 0, err
	}
	discard(w.fs, prepared) // it may have suffered what the log has
	err = w.cut(0)
	return w.current().index, err
}
