package v3db

import (
	"cmp"
	"slices"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3alarm"
	"go.uber.org/zap"

	"pando/internal/logging"
)

// raisedAlarms are the alarms in the database. Whoever applies the log keeps a copy of the list, so
// that a health check never waits for the file.
type raisedAlarms struct {
	store *v3alarm.AlarmStore
	list  atomic.Pointer[Alarms] // never changed once stored
}

// update copies the list, and logs what has changed.
func (r *raisedAlarms) update(log *zap.Logger) {
	before, now := r.Alarms(), Alarms(r.store.Get(pb.AlarmType_NONE)).Sorted()
	r.list.Store(&now)
	for _, a := range now {
		if !before.Has(a) {
			log.Warn("an alarm is raised: the v3 API takes no keys until `ETCDCTL_API=3 etcdctl alarm disarm`",
				zap.Stringer("alarm", a.Alarm), zap.Uint64("member", a.MemberID))
		}
	}
	if len(before) > 0 && len(now) == 0 {
		log.Info("all alarms are disarmed", logging.MarkKeep)
	}
}

// Alarms returns those that a client or an etcd has raised. The result must not be changed.
func (r *raisedAlarms) Alarms() Alarms {
	if list := r.list.Load(); list != nil {
		return *list
	}
	return nil
}

// Alarms is a list of them.
type Alarms []*pb.AlarmMember

// HasKind reports whether some member has an alarm of that kind.
func (all Alarms) HasKind(kind pb.AlarmType) bool {
	return slices.ContainsFunc(all, func(a *pb.AlarmMember) bool { return a.Alarm == kind })
}

// Has reports whether the list has the same alarm of the same member.
func (all Alarms) Has(a *pb.AlarmMember) bool {
	return slices.ContainsFunc(all, func(b *pb.AlarmMember) bool { return compareAlarms(a, b) == 0 })
}

// Sorted sorts the list in place, by kind and member, and returns it without repetitions.
func (all Alarms) Sorted() Alarms {
	slices.SortFunc(all, compareAlarms)
	return slices.CompactFunc(all, func(a, b *pb.AlarmMember) bool { return compareAlarms(a, b) == 0 })
}

func compareAlarms(a, b *pb.AlarmMember) int {
	return cmp.Or(cmp.Compare(a.Alarm, b.Alarm), cmp.Compare(a.MemberID, b.MemberID))
}

// NoSpace is what is known about Pando's own alarm NOSPACE, beside whether there is room.
type NoSpace int32

const (
	NoSpaceMeasured NoSpace = iota // it is there for as long as there is no room
	NoSpaceRaised                  // a request was refused: it stays until one is accepted, because etcdctl disarms only what it sees
	NoSpaceDisarmed                // a client has ended it: it comes back with the next request that is refused
)

// Exhausted reports whether this member refuses new keys for want of room.
func (p *Space) Exhausted() bool { return p.lackForPuts().why != "" }

// lackForPuts says why even the smallest put has no room.
func (p *Space) lackForPuts() lack {
	if err := p.disk.Paused(); err != nil { // a commit that waits may hold the lock
		return lack{why: err.Error()}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.shortage(cost{values: 1, index: 1})
}

// Alarm returns the state of Pando's own alarm. It never waits.
func (p *Space) Alarm() NoSpace { return NoSpace(p.alarm.Load()) }

// Disarm ends that alarm until the next request is refused.
func (p *Space) Disarm() { p.alarm.Store(int32(NoSpaceDisarmed)) }
