package v3db

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.uber.org/zap"

	"pando/internal/host/diskspace"
	"pando/internal/host/fsys"
	"pando/internal/logging"
)

// A disk that fills up stops the database in steps:
//
//  1. Puts are refused. The file's margin is for deletions, the ends of leases and compaction.
//  2. With fewSpare bytes left, deletions are refused, too.
//  3. With leastSpare left, entries wait: they may come from members that have room. The rest is
//     for the pages that a commit copies. A compaction goes on: it needs a few pages at a time.
//  4. If a commit finds no room all the same, it waits, and keys cannot be read meanwhile.
const (
	fewSpare   = 12 << 20
	leastSpare = 8 << 20
)

// ErrStopped is the end of an entry that waited for room until Stop.
var ErrStopped = errors.New("the database is closed")

var errPaused = fmt.Errorf("the v3 database waits for room: %w", syscall.ENOSPC)

// diskRoom has entries and commits wait until the disk has room for them.
type diskRoom struct {
	file     *liveFile
	log      *zap.Logger
	margin   *diskspace.Margin
	forecast func(size, more int64) diskspace.Forecast // margin.Look
	unsaved  unsaved
	maxWork  int64         // the memory that entries may take before the file is made to commit
	waiting  atomic.Int32  // entries and commits that wait for room
	retrying atomic.Int32  // commits that have found none
	starting atomic.Bool   // Begin runs; it waits for no room, because nobody could call Stop
	stop     chan struct{} // closed by Stop
}

// Stop ends the wait for room on the disk. Whoever applies the log stops then, too. A commit that
// waits cannot be undone, so it ends the process.
func (d *diskRoom) Stop() { close(d.stop) }

// Paused returns an error while an entry or a commit waits for room. Any goroutine may call it, and
// it never waits.
func (d *diskRoom) Paused() error {
	if d.waiting.Load() > 0 {
		return errPaused
	}
	return nil
}

// untilRoom calls try until it no longer fails for lack of room. The member is paused meanwhile.
func (d *diskRoom) untilRoom(try func() error) error {
	err := try()
	if !fsys.NoRoom(err) || d.starting.Load() {
		return err
	}
	d.waiting.Add(1)
	defer d.waiting.Add(-1)
	d.log.Error("the disk is full: this member is paused until there is room", zap.String("database", d.file.path))
	for ; fsys.NoRoom(err); err = try() {
		select {
		case <-time.After(diskspace.LookEvery):
		case <-d.stop:
			return fmt.Errorf("%w: %w", ErrStopped, err)
		}
	}
	if err == nil {
		d.log.Info("the disk has room for the v3 database again", logging.MarkKeep)
	}
	return err
}

// retryCommit implements dbfile.Retry.
func (d *diskRoom) retryCommit(commit func() error) error {
	d.retrying.Add(1)
	defer d.retrying.Add(-1)
	return d.margin.Spend(func() error { return d.untilRoom(commit) })
}

// awaitRoom returns when the file has room for an entry.
func (d *diskRoom) awaitRoom(need cost) error {
	if need.total() == 0 {
		return nil
	}
	b := d.file.backend()
	var disk diskspace.Forecast
	enough := func() bool {
		all := need.plus(d.unsaved.get(b))
		disk = d.forecast(b.Size(), pageFactor*all.total())
		return fits(b, disk, all)
	}
	if before := d.unsaved.get(b); before.total() < maxUnsaved && before.work < d.maxWork && enough() {
		return nil
	}
	return d.untilRoom(func() error {
		if disk.InPlace || d.unsaved.get(b).total() > 0 { // otherwise a commit only takes room
			d.unsaved.save(b)
		}
		if !enough() {
			return syscall.ENOSPC
		}
		return nil
	})
}

// pageFactor allows for pages that are half empty.
const pageFactor = 2

// spareOf is how many bytes of pages a file can still write.
func spareOf(b backend.Backend, disk diskspace.Forecast) int64 {
	if disk.InPlace {
		return disk.Limit - b.SizeInUse()
	}
	return disk.Limit - b.Size()
}

// fits reports whether a file has room for a cost. Values and records may need adjacent pages,
// which only the end of the file is sure to have.
func fits(b backend.Backend, disk diskspace.Forecast, c cost) bool {
	return spareOf(b, disk) >= leastSpare+pageFactor*c.total() &&
		disk.Limit-b.Size() >= pageFactor*(c.values+c.records)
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
