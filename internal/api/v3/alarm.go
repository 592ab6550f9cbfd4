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
func (m *maintenanceServer) alarmed() bool {
	state := m.db.Space().Alarm()
	return state == v3db.NoSpaceRaised || state == v3db.NoSpaceMeasured && m.db.Space().Exhausted()
}

// alarms are those of both kinds that there are now.
func (m *maintenanceServer) alarms() v3db.Alarms {
	all := slices.Clone(m.db.Alarms())
	if m.alarmed() {
		all = append(all, &pb.AlarmMember{MemberID: m.member.Status().MemberID, Alarm: pb.AlarmType_NOSPACE})
	}
	for _, id := range m.differing() {
		all = append(all, &pb.AlarmMember{MemberID: id, Alarm: pb.AlarmType_CORRUPT})
	}
	return all.Sorted()
}

// differing lists the members whose data was found to differ.
func (m *maintenanceServer) differing() []uint64 {
	if m.options.Comparison == nil {
		return nil
	}
	return m.options.Comparison.Differing()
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
	current := m.catchUp(ctx)
	var alarms []*pb.AlarmMember
	var err error
	switch a := (&pb.AlarmMember{MemberID: r.MemberID, Alarm: r.Alarm}); r.Action {
	case pb.AlarmRequest_GET:
		alarms = slices.DeleteFunc(m.alarms(), func(b *pb.AlarmMember) bool {
			return r.Alarm != pb.AlarmType_NONE && b.Alarm != r.Alarm
		})
	case pb.AlarmRequest_ACTIVATE:
		alarms, err = m.raise(ctx, a)
	case pb.AlarmRequest_DEACTIVATE:
		alarms, err = m.disarm(ctx, a, current)
	default:
		err = status.Errorf(codes.InvalidArgument, "etcdserver: unknown alarm action %d", r.Action)
	}
	if err != nil {
		return nil, asStatus(err)
	}
	return &pb.AlarmResponse{Header: m.header(0), Alarms: alarms}, nil
}

// maxRaised bounds the alarms in the database: a client may name any member ID.
const maxRaised = 256

// raise puts an alarm into the database, and returns it.
func (m *maintenanceServer) raise(ctx context.Context, a *pb.AlarmMember) ([]*pb.AlarmMember, error) {
	switch raised := m.db.Alarms(); {
	case a.Alarm == pb.AlarmType_NONE:
		return nil, nil
	case a.Alarm != pb.AlarmType_NOSPACE && a.Alarm != pb.AlarmType_CORRUPT:
		return nil, status.Errorf(codes.InvalidArgument, "etcdserver: unknown alarm %d", a.Alarm)
	case len(raised) >= maxRaised && !raised.Has(a):
		return nil, status.Error(codes.ResourceExhausted, "etcdserver: too many alarms: disarm them first")
	}
	return m.writeAlarm(ctx, pb.AlarmRequest_ACTIVATE, a)
}

// disarm ends an alarm, and returns it if it has ended. A member that is not current may not know of
// the alarm yet, and must not report that there is none.
func (m *maintenanceServer) disarm(ctx context.Context, a *pb.AlarmMember, current bool) (ended []*pb.AlarmMember, err error) {
	if !current && !m.alarms().Has(a) {
		if err := m.member.ReadBarrier(ctx); err != nil {
			return nil, err
		}
	}
	if m.db.Alarms().Has(a) {
		if ended, err = m.writeAlarm(ctx, pb.AlarmRequest_DEACTIVATE, a); err != nil {
			return nil, err
		}
	}
	switch {
	case a.Alarm == pb.AlarmType_CORRUPT && slices.Contains(m.differing(), a.MemberID):
		m.options.Comparison.Request() // only a comparison ends this alarm
	case a.Alarm == pb.AlarmType_NOSPACE && a.MemberID == m.member.Status().MemberID && m.alarmed():
		m.db.Space().Disarm()
		ended = []*pb.AlarmMember{a}
	}
	return ended, nil
}

func (m *maintenanceServer) writeAlarm(ctx context.Context, action pb.AlarmRequest_AlarmAction, a *pb.AlarmMember) ([]*pb.AlarmMember, error) {
	request := &pb.AlarmRequest{Action: action, MemberID: a.MemberID, Alarm: a.Alarm}
	done, err := m.proposer.write(ctx, &pb.InternalRaftRequest{Alarm: request})
	if err != nil {
		return nil, err
	}
	return done.Resp.(*pb.AlarmResponse).Alarms, nil
}
