package v3db

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/store/quota"
)

// Member is the member that a database belongs to.
type Member interface {
	// ReadBarrier returns when all that was acknowledged before the call has been applied here.
	ReadBarrier(context.Context) error
}

// Preflight judges requests before they are proposed. Any goroutine may use it.
type Preflight struct {
	db     *Database
	member Member
}

// NewPreflight returns that of a database.
func NewPreflight(d *Database, m Member) Preflight { return Preflight{d, m} }

// RoomToOpen reports whether the database is open, or the disk has room for its file.
func (p Preflight) RoomToOpen() bool { return p.db.IsOpen() || p.db.space.reserve(cost{}) }

// Memory pays for the answer of a transaction.
type Memory interface{ Take(bytes int64) error }

// Proposal is what the database keeps for a request on its way through the log.
type Proposal struct {
	db     *Database
	room   cost
	inTree quota.Reservation
	asked  *pb.RequestHeader // if its ranges are to be read
}

// Begin reserves room for a request. The refusal has etcd's text and nothing more, because clients
// compare it, so the log says what to do. Without memory, the ranges of a transaction are not read.
func (p Preflight) Begin(ctx context.Context, r *pb.InternalRaftRequest, memory Memory) (Proposal, error) {
	if err := p.checkRevocation(r); err != nil {
		return Proposal{}, err
	}
	room, err := p.costWithinMemory(ctx, r)
	if err != nil {
		return Proposal{}, err
	}
	inTree, err := p.reserveInTree(ctx, r)
	if err != nil {
		return Proposal{}, err
	}
	d := p.db
	begun := Proposal{db: d, inTree: inTree, room: room}
	if r.Compaction == nil && !d.space.reserve(begun.room) {
		d.options.TreeQuota.Release(inTree)
		return Proposal{}, rpctypes.ErrGRPCNoSpace
	}
	if memory != nil {
		begun.asked = r.Header
		d.asked.Store(r.Header.ID, memory)
	}
	return begun, nil
}

// costWithinMemory returns the cost of a request, or refuses a request that takes too much memory.
// Once the request is in the log, each member has to carry it out, also at each start.
func (p Preflight) costWithinMemory(ctx context.Context, r *pb.InternalRaftRequest) (cost, error) {
	d := p.db
	deletes := len(r.DeleteRange.GetRangeEnd()) > 0 || anyOp(r.Txn, deletesRange)
	if deletes && d.Paused() == nil { // a member that lags would miss keys of the range
		if err := p.member.ReadBarrier(ctx); err != nil {
			return cost{}, err
		}
	}
	need := d.costOf(r, meter{shares: d.sharing.Published(), proposing: true})
	if r.LeaseRevoke != nil { // Space.Memory has kept the room
		need.work = 0
	}
	return need, d.space.checkWork(need)
}

// End is called when the request has been applied, or nobody waits for that any more.
func (p Proposal) End() {
	p.db.space.release(p.room)
	p.db.options.TreeQuota.Release(p.inTree)
	if p.asked != nil {
		p.db.asked.Delete(p.asked.ID)
	}
}
