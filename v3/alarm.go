package v3

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3alarm"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// There are two kinds of alarms. Those that a client or an etcd has raised go through the log into
// the database, where etcd's applier refuses writes on all members until they are disarmed. Those
// that Pando raises itself are stored nowhere: they describe a condition, and end with it.

// raisedAlarms are the alarms in the database. Whoever applies the log keeps a copy of the list, so
// that a health check never waits for the file.
type raisedAlarms struct {
	store *v3alarm.AlarmStore
	list  atomic.Pointer[[]*pb.AlarmMember] // never changed once stored
}

// follow begins with the alarms of a file that was opened.
func (r *raisedAlarms) follow(store *v3alarm.AlarmStore, log *zap.Logger) {
	r.store = store
	r.update(log)
}

// update copies the list, and logs what has changed.
func (r *raisedAlarms) update(log *zap.Logger) {
	before, now := r.all(), r.store.Get(pb.AlarmType_NONE)
	slices.SortFunc(now, compareAlarms)
	r.list.Store(&now)
	for _, a := range now {
		if !hasAlarm(before, a) {
			log.Warn("an alarm is raised: the v3 API takes no keys until `etcdctl alarm disarm`",
				zap.Stringer("alarm", a.Alarm), zap.Uint64("member", a.MemberID))
		}
	}
	if len(before) > 0 && len(now) == 0 {
		log.Info("all alarms are disarmed")
	}
}

func (r *raisedAlarms) all() []*pb.AlarmMember {
	if list := r.list.Load(); list != nil {
		return *list
	}
	return nil
}

func (r *raisedAlarms) has(kind pb.AlarmType) bool {
	return slices.ContainsFunc(r.all(), func(a *pb.AlarmMember) bool { return a.Alarm == kind })
}

func compareAlarms(a, b *pb.AlarmMember) int {
	return cmp.Or(cmp.Compare(a.Alarm, b.Alarm), cmp.Compare(a.MemberID, b.MemberID))
}

func hasAlarm(list []*pb.AlarmMember, a *pb.AlarmMember) bool {
	return slices.ContainsFunc(list, func(b *pb.AlarmMember) bool { return compareAlarms(a, b) == 0 })
}

// noSpace is what is known about Pando's own alarm NOSPACE, beside whether there is room.
type noSpace int32

const (
	noSpaceMeasured noSpace = iota // it is there for as long as there is no room
	noSpaceRaised                  // a request was refused: it stays until one is accepted, because etcdctl disarms only what it sees
	noSpaceDisarmed                // a client has ended it: it comes back with the next request that is refused
)

// alarmed reports whether there is Pando's own alarm NOSPACE.
func (s *Server) alarmed() bool {
	switch noSpace(s.space.alarm.Load()) {
	case noSpaceRaised:
		return true
	case noSpaceDisarmed:
		return false
	}
	return s.shortage(1) != ""
}

// alarms are those of both kinds that there are now.
func (s *Server) alarms() []*pb.AlarmMember {
	all := slices.Clone(s.db.raised.all())
	if s.alarmed() {
		all = append(all, &pb.AlarmMember{MemberID: s.member.StatusV3().MemberID, Alarm: pb.AlarmType_NOSPACE})
	}
	for _, id := range s.differing() {
		all = append(all, &pb.AlarmMember{MemberID: id, Alarm: pb.AlarmType_CORRUPT})
	}
	slices.SortFunc(all, compareAlarms)
	return slices.CompactFunc(all, func(a, b *pb.AlarmMember) bool { return compareAlarms(a, b) == 0 })
}

// differing lists the members whose data was found to differ.
func (s *Server) differing() []uint64 {
	if s.options.Comparison == nil {
		return nil
	}
	return s.options.Comparison.Differing()
}

// NoSpaceAlarm reports whether NOSPACE was raised in the database, or by this member while room is
// still short. A member that fails its health check gets no writes, so its own alarm must end
// without one.
func (s *Server) NoSpaceAlarm() bool {
	return s.db.raised.has(pb.AlarmType_NOSPACE) || noSpace(s.space.alarm.Load()) != noSpaceDisarmed && s.OutOfSpace()
}

// CorruptAlarm reports whether CORRUPT was raised in the database.
func (s *Server) CorruptAlarm() bool { return s.db.raised.has(pb.AlarmType_CORRUPT) }

// OutOfSpace reports whether this member refuses new keys for want of room.
func (s *Server) OutOfSpace() bool { return s.db.IsOpen() && s.shortage(1) != "" }

// Alarm lists alarms, raises one or ends one. Without a quorum it lists what this member knows.
func (m *maintenanceServer) Alarm(ctx context.Context, r *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	current := m.s.catchUp(ctx)
	var alarms []*pb.AlarmMember
	var err error
	switch a := (&pb.AlarmMember{MemberID: r.MemberID, Alarm: r.Alarm}); r.Action {
	case pb.AlarmRequest_GET:
		alarms = slices.DeleteFunc(m.s.alarms(), func(b *pb.AlarmMember) bool {
			return r.Alarm != pb.AlarmType_NONE && b.Alarm != r.Alarm
		})
	case pb.AlarmRequest_ACTIVATE:
		alarms, err = m.s.raise(ctx, a)
	case pb.AlarmRequest_DEACTIVATE:
		alarms, err = m.s.disarm(ctx, a, current)
	default:
		err = status.Errorf(codes.InvalidArgument, "etcdserver: unknown alarm action %d", r.Action)
	}
	if err != nil {
		return nil, asStatus(err)
	}
	return &pb.AlarmResponse{Header: m.s.header(0), Alarms: alarms}, nil
}

// maxRaised bounds the alarms in the database: a client may name any member ID.
const maxRaised = 256

// raise puts an alarm into the database, and returns it.
func (s *Server) raise(ctx context.Context, a *pb.AlarmMember) ([]*pb.AlarmMember, error) {
	switch raised := s.db.raised.all(); {
	case a.Alarm == pb.AlarmType_NONE:
		return nil, nil
	case a.Alarm != pb.AlarmType_NOSPACE && a.Alarm != pb.AlarmType_CORRUPT:
		return nil, status.Errorf(codes.InvalidArgument, "etcdserver: unknown alarm %d", a.Alarm)
	case len(raised) >= maxRaised && !hasAlarm(raised, a):
		return nil, status.Error(codes.ResourceExhausted, "etcdserver: too many alarms: disarm them first")
	}
	return s.writeAlarm(ctx, pb.AlarmRequest_ACTIVATE, a)
}

// disarm ends an alarm, and returns it if it has ended. A member that is not current may not know of
// the alarm yet, and must not report that there is none.
func (s *Server) disarm(ctx context.Context, a *pb.AlarmMember, current bool) (ended []*pb.AlarmMember, err error) {
	if !current && !hasAlarm(s.alarms(), a) {
		if err := s.member.BarrierV3(ctx); err != nil {
			return nil, err
		}
	}
	if hasAlarm(s.db.raised.all(), a) {
		if ended, err = s.writeAlarm(ctx, pb.AlarmRequest_DEACTIVATE, a); err != nil {
			return nil, err
		}
	}
	switch {
	case a.Alarm == pb.AlarmType_CORRUPT && slices.Contains(s.differing(), a.MemberID):
		s.options.Comparison.Request() // only a comparison ends this alarm
	case a.Alarm == pb.AlarmType_NOSPACE && a.MemberID == s.member.StatusV3().MemberID && s.alarmed():
		s.space.alarm.Store(int32(noSpaceDisarmed))
		ended = []*pb.AlarmMember{a}
	}
	return ended, nil
}

func (s *Server) writeAlarm(ctx context.Context, action pb.AlarmRequest_AlarmAction, a *pb.AlarmMember) ([]*pb.AlarmMember, error) {
	request := &pb.AlarmRequest{Action: action, MemberID: a.MemberID, Alarm: a.Alarm}
	done, err := s.write(ctx, &pb.InternalRaftRequest{Alarm: request})
	if err != nil {
		return nil, err
	}
	return done.Resp.(*pb.AlarmResponse).Alarms, nil
}
