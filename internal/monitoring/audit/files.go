package audit

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"pando/internal/host/diskspace"
	"pando/internal/host/fsys"
)

const (
	// maxFile is the size from which on the next file begins.
	maxFile = 1 << 20
	// readBytes is how much of a file a query reads at a time. Any intact block fits.
	readBytes = 4 * maxBlock
	// diskBlock is what a file counts as at least.
	diskBlock = 4096
	// nameFormat has the track, a serial number, and the position after which the file begins.
	nameFormat = "%s-%08d-%d-%d.audit"
)

// files are those of one track. A process never appends to the file of an earlier one, whose end may be
// torn. Only the writer calls its methods, but for list and read.
type files struct {
	fs         fsys.FS
	dir, track string
	budget     int64 // for all of them
	maxFile    int64

	current fsys.File // the last one, if it is open
	buffer  []byte

	mu  sync.Mutex // held to change all, and by others to read it
	all []file     // oldest first
}

type file struct {
	serial uint64
	from   Position
	size   int64
	marks  *marks
}

// marks are the places in a file that queries have passed, so that a later page can begin near its
// first record. Any goroutine may use them.
type marks struct {
	mu  sync.Mutex
	all []mark // in order
}

// mark says that the blocks before an offset are intact, and have no record after a position.
type mark struct {
	offset int64
	last   Position
}

// before returns the last mark that skips no record after a position.
func (m *marks) before(after Position) mark {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, each := range slices.Backward(m.all) {
		if !after.before(each.last) {
			return each
		}
	}
	return mark{}
}

func (m *marks) add(next mark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.all) == 0 || m.all[len(m.all)-1].offset < next.offset {
		m.all = append(m.all, next)
	}
}

func newFiles(disk fsys.FS, dir, track string, budget int64) *files {
	return &files{fs: disk, dir: dir, track: track, budget: budget, maxFile: min(maxFile, budget/4)}
}

func (f *files) path(of file) string {
	return filepath.Join(f.dir, fmt.Sprintf(nameFormat, f.track, of.serial, of.from.Entry, of.from.Seq+1))
}

// find lists the files of earlier processes. Those that begin after the last entry of the log belong
// to a log that has been replaced, and are removed.
func (f *files) find(last uint64) error {
	entries, err := f.fs.ReadDir(f.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		found := file{marks: &marks{}}
		_, bad := fmt.Sscanf(e.Name(), f.track+"-%d-%d-%d.audit", &found.serial, &found.from.Entry, &found.from.Seq)
		found.from.Seq--
		if bad != nil || filepath.Base(f.path(found)) != e.Name() {
			continue
		}
		if info, gone := e.Info(); last == 0 || found.from.Entry > last {
			err = errors.Join(err, f.fs.Remove(f.path(found)))
		} else if gone == nil {
			found.size = info.Size()
			f.all = append(f.all, found)
		}
	}
	slices.SortFunc(f.all, func(a, b file) int { return cmp.Compare(a.serial, b.serial) })
	return errors.Join(err, f.makeRoom(0)) // the budget may have shrunk
}

func (f *files) list() []file {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.all)
}

// forgot returns 0 if the first file is still there, and else a time after all that has given way.
func (f *files) forgot(now int64) int64 {
	all := f.list()
	if len(all) == 0 || all[0].serial == 0 {
		return 0
	}
	f.read(all[0], Position{}, func(blocks []block) bool {
		now = cmp.Or(blocks[0].Began, blocks[0].Ended)
		return false
	})
	return now
}

// read passes the intact blocks of a file to visit, some at a time, until visit returns false. It may
// skip the blocks up to the position after. A file that has just been removed has no blocks.
func (f *files) read(from file, after Position, visit func([]block) bool) (damaged bool) {
	in, err := f.fs.OpenFile(f.path(from), os.O_RDONLY, 0)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer in.Close()
	at, size := from.marks.before(after), min(from.size, 2*maxFile)
	buffer := make([]byte, min(size, readBytes))
	for at.offset < size {
		part := buffer[:min(size-at.offset, readBytes)]
		n, err := in.ReadAt(part, at.offset)
		blocks, rest, bad := decodeBlocks(part[:n])
		damaged = damaged || bad || err != nil
		if rest == n {
			break
		}
		at.offset += int64(n - rest)
		for _, b := range blocks {
			at.last = later(at.last, b.To)
		}
		if n == readBytes && !damaged {
			from.marks.add(at)
		}
		if len(blocks) > 0 && !visit(blocks) {
			break
		}
	}
	return damaged
}

// append writes blocks, without a sync. After an error it returns those that are lost.
func (f *files) append(blocks []block) (lost []block, err error) {
	for len(blocks) > 0 {
		if f.current == nil || f.all[len(f.all)-1].size >= f.maxFile {
			if err := f.begin(blocks[0].From); err != nil {
				return blocks, err
			}
		}
		lost = blocks
		room := min(f.maxFile-f.all[len(f.all)-1].size, 4*maxBlock)
		for f.buffer = f.buffer[:0]; len(blocks) > 0 && (len(f.buffer) == 0 || int64(len(f.buffer)) < room); blocks = blocks[1:] {
			f.buffer = blocks[0].appendTo(f.buffer)
		}
		if err := f.write(f.buffer); err != nil {
			return lost, errors.Join(err, f.leave())
		}
	}
	return nil, nil
}

var errTooSmall = errors.New("--audit-size is too small for a record")

func (f *files) write(data []byte) error {
	if err := f.makeRoom(int64(len(data))); err != nil {
		return err
	}
	if f.all[len(f.all)-1].size+int64(len(data)) > f.budget {
		return errTooSmall
	}
	n, err := f.current.Write(data)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all[len(f.all)-1].size += int64(n)
	return err
}

// begin makes the next file.
func (f *files) begin(from Position) error {
	if err := f.leave(); err != nil {
		return err
	}
	next := file{from: from, marks: &marks{}}
	if len(f.all) > 0 {
		next.serial = f.all[len(f.all)-1].serial + 1
	}
	if _, err := f.fs.Stat(filepath.Dir(f.dir)); err != nil {
		return err
	}
	err := f.fs.MkdirAll(f.dir, 0o700)
	if err == nil && diskspace.Free(f.dir) < diskspace.LeftByAudit && len(f.all) > 1 {
		err = f.remove(0)
	}
	if err != nil {
		return err
	}
	current, err := f.fs.OpenFile(f.path(next), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.current, f.all = current, append(f.all, next)
	return nil
}

// leave closes the current file, and removes it if it is empty.
func (f *files) leave() error {
	if f.current == nil {
		return nil
	}
	err, last := f.current.Close(), len(f.all)-1
	if f.current = nil; f.all[last].size > 0 {
		return err
	}
	return errors.Join(err, f.remove(last))
}

// makeRoom removes the oldest files, except the current one, until so many bytes fit into the budget.
func (f *files) makeRoom(bytes int64) error {
	cost := func(of file) int64 { return max(of.size, min(diskBlock, f.maxFile)) }
	for _, each := range f.all {
		bytes += cost(each)
	}
	for bytes > f.budget && (len(f.all) > 1 || len(f.all) == 1 && f.current == nil) {
		bytes -= cost(f.all[0])
		if err := f.remove(0); err != nil {
			return err
		}
	}
	return nil
}

func (f *files) remove(i int) error {
	if err := f.fs.Remove(f.path(f.all[i])); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all = slices.Delete(f.all, i, i+1)
	return nil
}

// close makes the current file durable. The system has long written the others.
func (f *files) close() error {
	if f.current == nil {
		return nil
	}
	return errors.Join(f.current.Datasync(), f.fs.SyncDir(f.dir), f.leave())
}
