package v3

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.uber.org/zap"

	"pando/fsys"
)

// A commit of the database that finds no room on the disk ends the process. So puts end before the disk is full, and the file
// has room that it does not need yet, for what goes on then: deletions, the ends of leases, compaction. Entries may also come
// from members that have room. When the spare room is used up, they wait, as they do when the log has none.
const (
	// diskReserve stays free on the disk, in bytes. The log takes its segments from it, and the file its spare room.
	diskReserve = 32 << 20
	// spare is how much room the file has beyond its last page; it gets spareStep more at a time.
	spare     = 20 << 20
	spareStep = 4 << 20
	// fewSpare is how much is left when deletions are refused, too, and leastSpare when entries wait. That is for the pages
	// that a commit copies. A compaction goes on: it needs a few pages at a time.
	fewSpare   = 12 << 20
	leastSpare = 8 << 20
)

// ErrStopped is the end of an entry that waited for room until Stop.
var ErrStopped = errors.New("the database is closed")

// Stop ends the wait for room on the disk. Whoever applies the log stops then, too.
func (d *Database) Stop() { close(d.stop) }

// awaitRoom returns when the file has room for an entry.
func (d *Database) awaitRoom(need cost) error {
	if need.total() == 0 {
		return nil
	}
	b := d.backend()
	enough := func() bool {
		all := need.plus(d.unsaved.get(b))
		_, held := d.disk.room(d.path, b.Size(), pageFactor*all.total())
		return fits(b, held, all)
	}
	if d.unsaved.get(b).total() < maxUnsaved && enough() {
		return nil
	}
	for told := false; ; told = true {
		if d.unsaved.save(b); enough() {
			return nil
		}
		if !told {
			d.log.Error("the disk is full: this member is paused until there is room", zap.String("database", d.path))
		}
		select {
		case <-time.After(lookEvery):
		case <-d.stop:
			return ErrStopped
		}
	}
}

// pageFactor allows for pages that are half empty.
const pageFactor = 2

// fits reports whether a file that holds so many bytes of the disk has room for a cost. Values and
// records may need adjacent pages, which only the end of the file is sure to have.
func fits(b backend.Backend, held int64, c cost) bool {
	return held-b.SizeInUse() >= leastSpare+pageFactor*c.total() && held-b.Size() >= pageFactor*(c.values+c.records)
}

// maxUnsaved is how many bytes entries may write before the file is made to commit.
const maxUnsaved = 64 << 20

// unsaved is what entries have written since the file's last commit, and its size does not show
// yet. A commit is noticed by a change of that size. Any goroutine may use it.
type unsaved struct {
	mu    sync.Mutex
	cost  cost
	inUse int64 // of the file, when cost was last zero
}

func (u *unsaved) get(b backend.Backend) cost { return u.add(b, cost{}) }

// add counts an entry whose transaction is still open, and returns the sum.
func (u *unsaved) add(b backend.Backend, c cost) cost {
	u.mu.Lock()
	defer u.mu.Unlock()
	if now := b.SizeInUse(); now != u.inUse {
		u.cost, u.inUse = cost{}, now
	}
	u.cost = u.cost.plus(c)
	return u.cost
}

// save commits the file, durably, and brings its size up to date.
func (u *unsaved) save(b backend.Backend) {
	b.ForceCommit()
	u.mu.Lock()
	u.cost = cost{}
	u.mu.Unlock()
	b.ForceCommit() // the pages that one commit frees count as free after the next
}

// settle saves again, until the size in use is small enough or counts no freed pages. The backend
// ends its read transaction on another goroutine, and pages stay in use until that has run. A
// client may read for long, so settle gives up after about 30 ms.
func (u *unsaved) settle(b backend.Backend, enough func() bool) {
	for pause := time.Millisecond; pause <= 16*time.Millisecond && !enough(); pause *= 2 {
		if b.OpenReadTxN() <= 1 { // only the backend's current read transaction is open
			u.save(b)
			return
		}
		time.Sleep(pause)
		u.save(b)
	}
}

// lookEvery is how often the system is asked, unless the file has grown.
const lookEvery = time.Second

// disk is what is known about the disk of the database. Any goroutine may ask it.
type disk struct {
	mu     sync.Mutex
	looked time.Time
	free   int64 // bytes that others may take
	held   int64 // bytes that the database's file has for itself, used or not
	scarce bool  // it could not get as many as it should have
}

// room sees to it that the file at path has spare room, and room for an entry. It returns how much of the disk is free,
// and how much the file has for itself. size is up to where the file has pages; 0 if there is none.
func (d *disk) room(path string, size, entry int64) (free, held int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.looked) >= lookEvery || size > 0 && size+entry+spare > d.held && !d.scarce {
		d.looked = time.Now()
		d.free = math.MaxInt64 / 2 // if nobody knows, nothing is refused
		var fs syscall.Statfs_t
		if syscall.Statfs(filepath.Dir(path), &fs) == nil {
			d.free = int64(fs.Bavail) * fs.Bsize
		}
		if size > 0 {
			d.hold(path, size, entry+spare)
		}
	}
	return d.free, d.held
}

// forget is called when another file has taken the name.
func (d *disk) forget() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.looked = time.Time{}
}

// hold gives the file as much room beyond size as it wants. bbolt makes it longer without taking the room for that. Where the file
// system cannot keep room for a file, the file has what is free.
func (d *disk) hold(path string, size, want int64) {
	d.scarce, d.held = true, size+d.free
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil {
		size = min(size, info.Size()) // the caller may have measured the file before a defragmentation
	}
	held, err := blocks(f)
	if err == nil && held < size+want {
		if err = syscall.Fallocate(int(f.Fd()), 0, 0, size+want+spareStep); err == nil || fsys.NoRoom(err) {
			before := held
			held, err = blocks(f)
			d.free -= held - before
		}
	}
	if err == nil {
		d.scarce, d.held = held < size+want, held
	}
}

// blocks is how much of the disk a file has, in bytes.
func blocks(f *os.File) (int64, error) {
	var st syscall.Stat_t
	err := syscall.Fstat(int(f.Fd()), &st)
	return st.Blocks * 512, err // whatever the file system's blocks are
}
