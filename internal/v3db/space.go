package v3db

import (
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.uber.org/zap"

	"pando/internal/host"
	"pando/internal/host/diskspace"
	"pando/internal/logging"
)

// Space decides which proposals have room, in the quota, the memory and the disk. Any goroutine may use it.
type Space struct {
	file    *liveFile
	disk    *diskRoom
	records *recordLog
	memory  *memoryRoom
	quota   int64 // 0: there is none
	log     *zap.Logger

	mu     sync.Mutex // may be held while the file commits
	wanted int64      // by a request beyond the quota. Until it would fit, smaller ones are refused, too, and there is an alarm
	forced time.Time  // when the database was made to commit
	told   time.Time  // when the log was last told why writes are refused; zero if they are not

	proposedMu sync.Mutex // the apply goroutine takes it, too
	proposed   cost       // of this member's proposals that have not ended

	alarm       atomic.Int32              // a NoSpace
	diskRefused atomic.Pointer[time.Time] // when the disk last had no room for an entry
}

// refusalMemory is how long a disk counts as short after it had no room for an entry.
const refusalMemory = 5 * time.Second

// DiskShort reports whether puts are refused because of this member's disk, and not because of the
// quota, which holds at every member. It never waits for the file.
func (p *Space) DiskShort() bool {
	refused := p.diskRefused.Load()
	if p.disk.Paused() != nil || (refused != nil && time.Since(*refused) < refusalMemory) {
		return true
	}
	return p.file.IsOpen() && diskspace.Free(filepath.Dir(p.file.path)) < diskspace.LeftByPuts
}

// reserve keeps room for an entry, if there is some. Entries that make room go on for as
// long as possible.
func (p *Space) reserve(need cost) bool {
	if p.disk.Paused() != nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if why := p.shortage(need); why != "" {
		p.tell(why)
		p.alarm.Store(int32(NoSpaceRaised))
		return false
	}
	if need.values > 0 {
		p.tell("")
		p.alarm.Store(int32(NoSpaceMeasured))
	}
	p.reserved(need)
	return true
}

// usualIndex is more than an ordinary request adds to the index. Each request needs at least this
// much room, so that all of them are refused together, and the alarm lasts as long as the refusals.
const usualIndex = 64 << 10

// checkWork refuses a request that this member could not carry out within its memory.
func (p *Space) checkWork(need cost) error {
	const smallWork = 256 << 10 // is not even refused while a large request takes all the room
	if need.work <= smallWork {
		return nil
	}
	return p.memory.checkWork(need.work, p.reserved(cost{}).work)
}

// shortage says why an entry has no room, and what to do; "" if it has. The caller holds mu.
func (p *Space) shortage(need cost) string {
	var size int64
	b, quota := p.file.backend(), p.quota
	if p.file.IsOpen() && b != nil {
		size = b.Size()
	}
	if quota > 0 && size > 0 && need.values > 0 {
		if used := p.exceed(b, quota, need.values); used > 0 {
			return fmt.Sprintf("%d bytes are in use, %d more are wanted, and --quota-backend-bytes allows %d: "+
				"delete keys and compact the history, or allow more", used, need.values, quota)
		}
	}
	all := need.plus(p.reserved(cost{}))
	if need.values > 0 {
		if why := p.memory.shortage(all.index + max(0, usualIndex-need.index)); why != "" {
			return why
		}
	}
	disk := p.disk.forecast(size, 0)
	wanted := diskspace.LeftByPuts + pageFactor*all.total()
	if disk.Free >= wanted {
		return ""
	}
	if need.values == 0 && size > 0 && spareOf(b, disk) >= fewSpare && fits(b, disk, all.plus(p.disk.unsaved.get(b))) {
		return ""
	}
	p.diskRefused.Store(new(time.Now()))
	return fmt.Sprintf("the disk of %s has %d MiB free, and %d are needed: make room there", p.file.path, disk.Free>>20, wanted>>20)
}

// Small reports whether the database is so small that a compaction would save nothing of value.
func (p *Space) Small() bool {
	return p.file.Size() < smallSize(p.quota, diskspace.Free(p.file.path), host.ProcessMemoryLimit())
}

// smallSize is the size up to which a database takes little of its quota, the free disk and the
// memory. The memory's part is lower, because the index of short keys is larger than their records.
func smallSize(quota, free int64, limit host.MemoryLimit) int64 {
	size := min(32<<20, (free-diskspace.LeftByPuts)/8, int64(limit)/32)
	if quota > 0 {
		return min(size, quota/8)
	}
	return size
}

// reserved adds to what the proposals under way need, and returns the sum.
func (p *Space) reserved(more cost) cost {
	p.proposedMu.Lock()
	defer p.proposedMu.Unlock()
	p.proposed = p.proposed.plus(more)
	return p.proposed
}

func (p *Space) release(c cost) { p.reserved(c.negated()) }

// sizeJitter is more than the few pages by which commits without a write change the size in use.
const sizeJitter = 32 << 10

// exceed returns how much is in use if so many bytes more would be beyond the quota, or 0. Records
// do not count: clients cannot delete them, and Reclaim bounds them.
func (p *Space) exceed(b backend.Backend, quota, more int64) int64 {
	inUse := func() int64 {
		proposed, unsaved := p.reserved(cost{}), p.disk.unsaved.get(b)
		savedRecords := max(0, p.records.bytes.Load()-unsaved.records)
		return max(1, b.SizeInUse()-savedRecords) + unsaved.values + proposed.values
	}
	enough := quota - max(more, p.wanted)
	used := inUse()
	if used > enough && (p.wanted == 0 || time.Since(p.forced) >= diskspace.LookEvery) {
		p.file.withFile(p.disk.unsaved.save) // no other commit may come while nobody can put anything
		if p.wanted == 0 {
			p.file.withFile(func(b backend.Backend) { p.disk.unsaved.settle(b, func() bool { return inUse() <= enough }) })
		}
		p.forced, used = time.Now(), inUse()
	}
	if used <= enough {
		p.wanted = 0
		return 0
	}
	p.wanted = max(p.wanted, min(more+sizeJitter, quota/8)) // one that is too large for the quota itself must not stop all others for ever
	return used
}

const tellEvery = time.Minute

// tell has the log say why writes are refused, at most once a minute, and when they are taken again.
// The caller holds mu.
func (p *Space) tell(why string) {
	switch {
	case why == "" && p.told.IsZero() || time.Since(p.told) < tellEvery:
	case why == "":
		p.log.Info("the v3 API takes keys again: there is room", logging.MarkKeep)
		p.told = time.Time{}
	default:
		p.log.Error("the v3 API takes no keys: " + why)
		p.told = time.Now()
	}
}
