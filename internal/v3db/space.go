package v3db

import (
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/host"
	"pando/internal/host/diskspace"
	"pando/internal/logging"
	"pando/store/quota"
)

// Space decides which proposals have room, in the quota, the memory and the disk. Any goroutine may use it.
type Space struct {
	file     *liveFile
	disk     *diskRoom
	records  *recordLog
	leases   *Leases
	expiries sharedExpiries
	keys     func() mvcc.WatchableKV
	account  *quota.Account
	quota    int64 // 0: there is none
	log      *zap.Logger

	index     atomic.Pointer[indexMemory] // of the file that is in use
	compactor atomic.Pointer[compactor]   // nil unless the member may drop its history
	patience  time.Duration               // of a write that waits for a compaction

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

// lack is the reason why an entry has no room. The zero value means that it has room.
type lack struct {
	why     string // says what to do, too
	history bool   // a compaction may help
}

// reserve keeps room for an entry, if there is some or a compaction makes some. Entries that make
// room go on for as long as possible.
func (p *Space) reserve(need cost) bool {
	if p.disk.Paused() != nil {
		return false
	}
	var missing lack
	short := func() bool {
		missing = p.take(need)
		return missing.history
	}
	if short() {
		p.MakeRoom(short)
	}
	if missing.why == "" {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tell(missing.why)
	p.alarm.Store(int32(NoSpaceRaised))
	return false
}

// take is one attempt of reserve.
func (p *Space) take(need cost) lack {
	p.mu.Lock()
	defer p.mu.Unlock()
	if missing := p.shortage(need); missing.why != "" {
		return missing
	}
	if need.values > 0 {
		p.tell("")
		p.alarm.Store(int32(NoSpaceMeasured))
		p.foundRoom()
	}
	p.reserved(need)
	return lack{}
}

// checkWork refuses a request that this member could not carry out beside the keys and the work of
// other requests. It also keeps deletions from outrunning the compactions.
func (p *Space) checkWork(need cost) error {
	overdrawn := func() bool { return p.account.Overdrawn(p.Memory()) }
	if need.work > 0 && overdrawn() {
		p.MakeRoom(overdrawn)
	}
	const smallWork = 256 << 10 // is not even refused while a large request takes all the room
	if need.work <= smallWork {
		return nil
	}
	var free int64
	short := func() bool {
		others := p.reserved(cost{}).work
		now, withoutHistory := p.account.RoomForWork()
		free = now - others
		return need.work > free && need.work <= withoutHistory-others
	}
	if short() {
		p.MakeRoom(short)
	}
	if need.work <= free {
		return nil
	}
	return status.Errorf(codes.ResourceExhausted, "etcdserver: the request needs %d MiB of memory, and %d MiB are free: "+
		"change fewer keys at a time, as `pando rm --v3 -r` does", (need.work-1)>>20+1, max(free, 0)>>20)
}

// shortage says why an entry has no room. The caller holds mu.
func (p *Space) shortage(need cost) lack {
	if missing := p.quotaShortage(need); missing.why != "" {
		return missing
	}
	if missing := p.memoryShortage(need); missing.why != "" {
		return missing
	}
	return lack{why: p.diskShortage(need)}
}

// openFile returns the file and its size, which is 0 before the database is open.
func (p *Space) openFile() (b backend.Backend, size int64) {
	if b = p.file.backend(); b != nil && p.file.IsOpen() {
		size = b.Size()
	}
	return b, size
}

func (p *Space) quotaShortage(need cost) lack {
	b, size := p.openFile()
	if need.values == 0 || p.quota <= 0 || size == 0 {
		return lack{}
	}
	used := p.exceed(b, p.quota, need.values)
	if used == 0 {
		return lack{}
	}
	return lack{
		why: fmt.Sprintf("%d bytes are in use, %d more are wanted, and --quota-backend-bytes allows %d: "+
			"delete keys and compact the history, or allow more", used, need.values, p.quota),
		history: need.values < p.quota && p.index.Load().history.Load() > 0, // nobody knows the history's size in the file
	}
}

// usualIndex is more than an ordinary request adds to the index. Each request needs at least this
// much room, so that all of them are refused together, and the alarm lasts as long as the refusals.
const usualIndex = 64 << 10

func (p *Space) memoryShortage(need cost) lack {
	if need.index == 0 {
		return lack{}
	}
	used, history := p.Memory()
	allowed := p.account.RoomForV3()
	excess := used + p.reserved(cost{}).index + max(need.index, usualIndex) - allowed
	if excess <= 0 {
		return lack{}
	}
	return lack{
		why: fmt.Sprintf("the keys, their revisions and the leases take %d MiB of memory, and may take %d MiB: "+
			"delete keys with `pando rm --v3 -r` and compact the history, or add memory and raise any --memory-limit", used>>20, allowed>>20),
		history: excess <= history,
	}
}

func (p *Space) diskShortage(need cost) string {
	b, size := p.openFile()
	all := need.plus(p.reserved(cost{}))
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
