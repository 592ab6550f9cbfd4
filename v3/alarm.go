package v3

import (
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/v3db"
)

// There are two kinds of alarms. Those that a client or an etcd has raised go through the log into
// the database, where etcd's applier refuses writes on all members until they are disarmed. Those
// that Pando raises itself are stored nowhere: they describe a condition, and end with it.

// alarmed reports whether there is Pando's own alarm NOSPACE.
func (s *Server) alarmed() bool {
	state := s.db.Space().Alarm()
	return state == v3db.NoSpaceRaised || state == v3db.NoSpaceMeasured && s.db.Space().Exhausted()
}

// alarms are those of both kinds that there are now.
func (s *Server) alarms() v3db.Alarms {
	all := slices.Clone(s.db.Alarms())
	if s.alarmed() {
		all = append(all, &pb.AlarmMember{MemberID: s.member.StatusV3().MemberID, Alarm: pb.AlarmType_NOSPACE})
	}
	for _, id := range s.differing() {
		all = append(all, &pb.AlarmMember{MemberID: id, Alarm: pb.AlarmType_CORRUPT})
	}
	return all.Sorted()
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
	return s.db.Alarms().HasKind(pb.AlarmType_NOSPACE) || s.db.Space().Alarm() != v3db.NoSpaceDisarmed && s.OutOfSpace()
}

// RefusesWrites reports whether a write was refused for lack of room, and there still is none.
// Unlike OutOfSpace, it takes no lock as long as all is well.
func (s *Server) RefusesWrites() bool {
	return s.db.Space().Alarm() != v3db.NoSpaceMeasured && s.OutOfSpace()
}

// CorruptAlarm reports whether CORRUPT was raised in the database.
func (s *Server) CorruptAlarm() bool { return s.db.Alarms().HasKind(pb.AlarmType_CORRUPT) }

// OutOfSpace reports whether this member refuses new keys for want of room.
func (s *Server) OutOfSpace() bool { return s.db.IsOpen() && s.db.Space().Exhausted() }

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
	switch raised := s.db.Alarms(); {
	case a.Alarm == pb.AlarmType_NONE:
		return nil, nil
	case a.Alarm != pb.AlarmType_NOSPACE && a.Alarm != pb.AlarmType_CORRUPT:
		return nil, status.Errorf(codes.InvalidArgument, "etcdserver: unknown alarm %d", a.Alarm)
	case len(raised) >= maxRaised && !raised.Has(a):
		return nil, status.Error(codes.ResourceExhausted, "etcdserver: too many alarms: disarm them first")
	}
	return s.writeAlarm(ctx, pb.AlarmRequest_ACTIVATE, a)
}

// disarm ends an alarm, and returns it if it has ended. A member that is not current may not know of
// the alarm yet, and must not report that there is none.
func (s *Server) disarm(ctx context.Context, a *pb.AlarmMember, current bool) (ended []*pb.AlarmMember, err error) {
	if !current && !s.alarms().Has(a) {
		if err := s.member.BarrierV3(ctx); err != nil {
			return nil, err
		}
	}
	if s.db.Alarms().Has(a) {
		if ended, err = s.writeAlarm(ctx, pb.AlarmRequest_DEACTIVATE, a); err != nil {
			return nil, err
		}
	}
	switch {
	case a.Alarm == pb.AlarmType_CORRUPT && slices.Contains(s.differing(), a.MemberID):
		s.options.Comparison.Request() // only a comparison ends this alarm
	case a.Alarm == pb.AlarmType_NOSPACE && a.MemberID == s.member.StatusV3().MemberID && s.alarmed():
		s.db.Space().Disarm()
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
