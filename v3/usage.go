package v3

import (
	"slices"
	"sync/atomic"

	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
)

// Usage is how full the database is.
type Usage struct {
	Bytes  int64 // in use, as of the last commit of the file
	Quota  int64 // 0: there is none
	Leases int64
	// Alarms are the kinds of those that a client or an etcd has raised, such as "NOSPACE".
	Alarms []string
}

// Usage waits for no commit and no entry. Any goroutine may call it.
func (d *Database) Usage() Usage {
	u := Usage{Quota: d.options.QuotaBytes, Leases: d.leases.Load()}
	if b := d.backend(); b != nil {
		u.Bytes = b.SizeInUse()
	}
	for _, a := range d.raised.all() { // sorted by kind
		u.Alarms = append(u.Alarms, a.Alarm.String())
	}
	u.Alarms = slices.Compact(u.Alarms)
	return u
}

// IsUsed reports whether the database is open and has a lease, or ever had a key, a user or a role.
// Any goroutine may call it.
func (d *Database) IsUsed() bool {
	const firstAuthRevision = 1
	return d.IsOpen() && (d.Revision() > firstRevision || d.leases.Load() > 0 || d.Users().Revision() > firstAuthRevision)
}

// RefusesWrites reports whether a write was refused for lack of room, and there still is none.
// Unlike OutOfSpace, it takes no lock as long as all is well.
func (s *Server) RefusesWrites() bool {
	return noSpace(s.space.alarm.Load()) != noSpaceMeasured && s.OutOfSpace()
}

// countingLessor keeps the number of leases. The lessor itself can only list them, under a lock
// that it holds while it writes.
type countingLessor struct {
	lease.Lessor
	count *atomic.Int64
}

func countLeases(l lease.Lessor, count *atomic.Int64) lease.Lessor {
	count.Store(int64(len(l.Leases())))
	return countingLessor{l, count}
}

func (l countingLessor) Grant(id lease.LeaseID, ttl int64) (*lease.Lease, error) {
	granted, err := l.Lessor.Grant(id, ttl)
	if err == nil {
		l.count.Add(1)
	}
	return granted, err
}

func (l countingLessor) Revoke(id lease.LeaseID) error {
	err := l.Lessor.Revoke(id)
	if err == nil {
		l.count.Add(-1)
	}
	return err
}

func (l countingLessor) Recover(b backend.Backend, deleter lease.RangeDeleter) {
	l.Lessor.Recover(b, deleter)
	l.count.Store(int64(len(l.Leases())))
}
