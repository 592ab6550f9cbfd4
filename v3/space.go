package v3

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/host/room"
	"pando/share"
	"pando/store"
)

// admit refuses a request that is too large. size is that of its log entry in bytes.
func (s *Server) admit(_ *pb.InternalRaftRequest, size int) error {
	if size > s.options.RequestBytes {
		return rpctypes.ErrGRPCRequestTooLarge
	}
	return nil
}

// reserveRoom refuses a request for which there is no room. The error has etcd's text and nothing
// more, because clients compare it, so the log says what to do. The caller passes the result to
// space.release when the proposal has ended.
func (s *Server) reserveRoom(r *pb.InternalRaftRequest) (cost, error) {
	if r.Compaction != nil {
		return cost{}, nil
	}
	need := s.db.costOf(r, s.db.sharing.Published())
	if s.db.reserve(need) != "" {
		return cost{}, rpctypes.ErrGRPCNoSpace
	}
	return need, nil
}

// stepRoom is about the most that one step of a pending share writes.
const stepRoom = 2 << 20

// Reserve refuses a v2 command for whose effect on shared directories there is no room. Otherwise
// the room is kept until release, which the caller calls when the proposal has ended. Any goroutine
// may call it.
func (d *Database) Reserve(c *store.Command) (release func(), err error) {
	var need cost
	switch {
	case !d.IsOpen():
	case share.BeginsSharing(c):
		need = d.costOfShare(c)
	case share.EndsSharing(c) && c.PrevValue == share.KeepV2:
		need = d.costOfWrites(share.Write{Key: c.Path + "/", End: c.Path + "0", Delete: true})
	case c.Method == store.MethodShareStep: // the quota has allowed all steps together
		need.records = stepRoom
	case d.sharing.Any():
		need = d.costOfWrites(d.sharing.Published().Foresee(c)...)
	}
	if need.total() == 0 {
		return func() {}, nil
	}
	if need.values > 0 && len(d.raised.all()) > 0 {
		return nil, fmt.Errorf("%w: an alarm stops writes of shared keys until `etcdctl alarm disarm`", rpctypes.ErrNoSpace)
	}
	if d.reserve(need) != "" {
		return nil, fmt.Errorf("%w: shared keys need %d bytes in the v3 database; the log says what to do",
			rpctypes.ErrNoSpace, need.total())
	}
	return func() { d.space.release(need) }, nil
}

// NearQuota reports whether Reserve may have to wait for a commit of the file to judge a put.
func (d *Database) NearQuota() bool {
	b, quota := d.backend(), d.options.QuotaBytes
	return b != nil && quota > 0 && b.SizeInUse()+maxUnsaved > quota/4*3
}

// reserve keeps room for an entry, or says why there is none. Entries that make room go on for as
// long as possible.
func (d *Database) reserve(need cost) (why string) {
	if err := d.Paused(); err != nil {
		return err.Error()
	}
	p := &d.space
	p.mu.Lock()
	defer p.mu.Unlock()
	if why = d.shortage(need); why != "" {
		p.tell(d.options.Logger, why)
		p.alarm.Store(int32(noSpaceRaised))
		return why
	}
	if need.values > 0 {
		p.tell(d.options.Logger, "")
		p.alarm.Store(int32(noSpaceMeasured))
	}
	p.reserved(need)
	return ""
}

// shortage says why so many bytes cannot be put, and what to do; "" if they can.
func (s *Server) shortage(bytes int64) string {
	if err := s.db.Paused(); err != nil { // a commit that waits may hold the lock
		return err.Error()
	}
	s.space.mu.Lock()
	defer s.space.mu.Unlock()
	return s.db.shortage(cost{values: bytes})
}

// shortage says why an entry has no room, and what to do; "" if it has. The caller holds space.mu.
func (d *Database) shortage(need cost) string {
	var size int64
	b, quota := d.backend(), d.options.QuotaBytes
	if d.IsOpen() && b != nil {
		size = b.Size()
	}
	if quota > 0 && size > 0 && need.values > 0 {
		if used := d.exceed(b, quota, need.values); used > 0 {
			return fmt.Sprintf("%d bytes are in use, %d more are wanted, and --quota-backend-bytes allows %d: "+
				"delete keys and compact the history, or allow more", used, need.values, quota)
		}
	}
	all := need.plus(d.space.reserved(cost{}))
	disk := d.forecast(size, 0)
	wanted := room.LeftByPuts + pageFactor*all.total()
	if disk.Free >= wanted {
		return ""
	}
	if need.values == 0 && size > 0 && spareOf(b, disk) >= fewSpare && fits(b, disk, all.plus(d.unsaved.get(b))) {
		return ""
	}
	return fmt.Sprintf("the disk of %s has %d MiB free, and %d are needed: make room there", d.path, disk.Free>>20, wanted>>20)
}

// space is what is known about the room for writes.
type space struct {
	mu     sync.Mutex // may be held while the file commits
	wanted int64      // by a request beyond the quota. Until it would fit, smaller ones are refused, too, and there is an alarm
	forced time.Time  // when the database was made to commit
	told   time.Time  // when the log was last told why writes are refused; zero if they are not

	proposedMu sync.Mutex // the apply goroutine takes it, too
	proposed   cost       // of this member's proposals that have not ended

	alarm atomic.Int32 // a noSpace
}

// reserved adds to what the proposals under way need, and returns the sum.
func (p *space) reserved(more cost) cost {
	p.proposedMu.Lock()
	defer p.proposedMu.Unlock()
	p.proposed = p.proposed.plus(more)
	return p.proposed
}

func (p *space) release(c cost) { p.reserved(cost{-c.values, -c.records, -c.other}) }

// sizeJitter is more than the few pages by which commits without a write change the size in use.
const sizeJitter = 32 << 10

// exceed returns how much is in use if so many bytes more would be beyond the quota, or 0. Records
// do not count: clients cannot delete them, and Reclaim bounds them.
func (d *Database) exceed(b backend.Backend, quota, more int64) int64 {
	p := &d.space
	inUse := func() int64 {
		proposed, unsaved := p.reserved(cost{}), d.unsaved.get(b)
		savedRecords := max(0, d.recordBytes.Load()-unsaved.records)
		return max(1, b.SizeInUse()-savedRecords) + unsaved.values + proposed.values
	}
	enough := quota - max(more, p.wanted)
	used := inUse()
	if used > enough && (p.wanted == 0 || time.Since(p.forced) >= room.LookEvery) {
		d.withFile(d.unsaved.save) // no other commit may come while nobody can put anything
		if p.wanted == 0 {
			d.withFile(func(b backend.Backend) { d.unsaved.settle(b, func() bool { return inUse() <= enough }) })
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
func (p *space) tell(log *zap.Logger, why string) {
	switch {
	case why == "" && p.told.IsZero() || time.Since(p.told) < tellEvery:
	case why == "":
		log.Info("the v3 API takes keys again: there is room")
		p.told = time.Time{}
	default:
		log.Error("the v3 API takes no keys: " + why)
		p.told = time.Now()
	}
}

// roomForCopy refuses a defragmentation that would fill the disk: it writes what is in use into a new file.
func (s *Server) roomForCopy() error {
	free := room.Free(s.db.path)
	if need := s.db.backend().SizeInUse() + room.LeftByPuts; free < need {
		return status.Errorf(codes.ResourceExhausted, "etcdserver: a defragmentation needs %d MiB on the disk of %s, where %d are free", need>>20, s.db.path, free>>20)
	}
	return nil
}
