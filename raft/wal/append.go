package wal

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/fsys"
)

// Append writes a batch, with one write. ErrNoSpace means that there is no room for it: the log is as it was, and the
// same batch may be tried again. After any other error the log is dead: every later call fails, and only Look finds out
// how much of the batch is there.
func (w *WAL) Append(b Batch) error {
	if w.dead != nil {
		return w.dead
	}
	err := w.tidy()
	if fsys.NoRoom(err) && w.prep.giveBack() {
		err = w.tidy()
	}
	if err != nil {
		return err
	}
	if len(b.Entries) == 0 && b.Snapshot == nil && b.State == nil {
		if b.Sync {
			return w.settle()
		}
		return nil
	}
	b.Sync = b.Sync || len(b.Entries) > 0 || b.Snapshot != nil
	if (w.lazy || w.owed) && b.State == nil {
		b.State = &w.state // this batch takes the place of the lazy one
	}
	w.enc.reset(w.crc)
	w.enc.batch(&b)
	if w.enc.length() > maxRecord {
		return w.die(fmt.Errorf("a batch of %d bytes is too large", w.enc.length()))
	}
	if w.off+w.enc.length()+maxFiller > w.current().size {
		entries := int64(w.lastIndex + 1 - w.current().index) // below 1 if earlier entries were replaced
		w.prep.large.Store(entries > 0 && w.off/entries >= largeEntry)
		if err := w.cut(w.enc.length()); err != nil {
			return err
		}
		w.enc.reset(w.crc)
		w.enc.batch(&b)
	}
	if err := w.write(b.Sync); err != nil {
		return err
	}
	if b.State != nil {
		w.state, w.owed = *b.State, false
	}
	if n := len(b.Entries); n > 0 {
		w.lastIndex = b.Entries[n-1].Index
	}
	if b.Snapshot != nil {
		w.lastIndex = max(w.lastIndex, b.Snapshot.Index)
	}
	return nil
}

// write puts the encoded batch on disk. One that need not be durable stays where the next one will be; but only if it
// and its filler are within a sector, because a torn write over it must leave zeros or the new batch elsewhere. There is
// room for it in the sector where the last batch ends.
func (w *WAL) write(sync bool) error {
	room := int64(lazyRoom)
	if !sync {
		room = fillerRoom
	}
	out, length := w.enc.seal(w.current(), w.off, room)
	sync = sync || w.off%sector+int64(len(out)) > sector
	if w.lazy { // a checksum is a varint, so this batch may be shorter than the lazy batch that it has to cover
		out = append(out, zeros[:max(w.lazyLength+maxFiller-len(out), 0)]...)
	}
	err := w.put(out, sync)
	if fsys.NoRoom(err) && w.prep.giveBack() {
		if err = w.put(out, sync); err == nil {
			err = w.takeOver(w.off + int64(len(out)))
		}
	}
	if err != nil {
		if err = w.failed(err); w.dead == nil {
			_ = w.tidy() // for those who read the log now; else it is done before the next write
		}
		return err
	}
	if sync {
		w.advance(length, w.enc.crc)
	} else {
		w.lazy, w.lazyLength, w.lazyCRC = true, length, w.enc.crc
	}
	return nil
}

// put writes b behind the last batch.
func (w *WAL) put(b []byte, sync bool) error {
	s := w.current()
	w.puts.Add(1)
	n, err := s.file.WriteAt(b, w.off)
	w.spoiled = max(w.spoiled, int64(n))
	if err == nil && n < len(b) {
		err = io.ErrShortWrite
	}
	if err == nil && sync {
		err = w.sync(s)
	}
	if err == nil {
		w.spoiled = 0
	}
	return err
}

// sync makes a segment durable.
func (w *WAL) sync(s *segment) error {
	begin := time.Now()
	err := s.file.Datasync()
	if err == nil && w.options.Synced != nil {
		w.options.Synced(time.Since(begin))
	}
	return err
}

// advance moves the end of the log behind a durable batch.
func (w *WAL) advance(length int, crc uint32) {
	w.off += int64(length)
	w.crc = crc
	w.lazy = false
	w.appended.Add(int64(length))
}

// settle makes the last state durable.
func (w *WAL) settle() error {
	if w.owed {
		return w.Append(Batch{State: &w.state, Sync: true})
	}
	return w.keepLazy()
}

// keepLazy makes a lazy batch durable and goes behind it.
func (w *WAL) keepLazy() error {
	if !w.lazy {
		return nil
	}
	if err := w.sync(w.current()); err != nil {
		w.spoiled = int64(w.lazyLength + maxFiller) // the system may take it for written
		return w.failed(err)
	}
	w.advance(w.lazyLength, w.lazyCRC)
	return nil
}

// cut goes on in a new segment, with room for a batch of need bytes. The old one is durable first, and the new one has
// its header before it has its name, so at no moment is there a segment without one. ErrNoSpace as of Append.
func (w *WAL) cut(need int64) error {
	if w.watched {
		if err := w.checkName(w.current()); err != nil {
			return fmt.Errorf("%w: %w", ErrNoSpace, err)
		}
	}
	size := w.size
	if room := headerRoom + need + maxFiller; room > size {
		size = (room + sector - 1) / sector * sector
	}
	file, size, err := w.prep.take(size)
	if err != nil {
		return err
	}
	if err := w.keepLazy(); err != nil {
		discard(w.fs, file)
		return err
	}
	s := &segment{file: file, size: size}
	if len(w.segments) > 0 {
		s.seq, s.index = w.current().seq+1, w.lastIndex+1
	}
	s.name = segmentName(s.seq, s.index)
	off, crc, err := w.begin(s, w.crc)
	if err != nil {
		discard(w.fs, file)
		return w.failed(err)
	}
	w.off, w.crc, w.owed = off, crc, false
	w.segments, w.unnamed = append(w.segments, s), true
	w.log.Debug("new log segment", zap.String("file", s.name), zap.Int64("bytes", size))
	return w.tidy()
}

// headerRoom is more than the header of a segment takes, in bytes.
const headerRoom = 512

// begin writes the header of a segment, durably, and gives the file its name. It returns where the first batch goes and
// the running value there.
func (w *WAL) begin(s *segment, crc uint32) (off int64, _ uint32, err error) {
	e := &w.enc
	e.reset(crc)
	e.record(typeCRC, nil, nil)
	e.record(typeMetadata, w.metadata, nil)
	if w.barring {
		e.record(typeSnapshot, barData, nil)
	}
	if s.seq == 0 {
		e.snapshot(Position{})
	} else if w.state != (HardState{}) {
		e.state(w.state)
	}
	out, length := e.seal(s, 0, lazyRoom)
	if n, err := s.file.WriteAt(out, 0); err != nil || n < len(out) {
		return 0, 0, cmp.Or(err, io.ErrShortWrite)
	}
	if err := w.sync(s); err != nil {
		return 0, 0, err
	}
	return int64(length), e.crc, w.fs.Rename(s.file.Name(), filepath.Join(w.dir, s.name))
}
