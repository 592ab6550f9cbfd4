package v3

import (
	"context"
	"errors"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	etcderrors "go.etcd.io/etcd/server/v3/etcdserver/errors"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// noSpace is what is known about the alarm NOSPACE, beside whether there is room.
type noSpace int32

const (
	noSpaceMeasured noSpace = iota // it is there for as long as there is no room
	noSpaceRaised                  // a request was refused: it stays until one is accepted, because etcdctl disarms only what it sees
	noSpaceDisarmed                // a client has ended it: it comes back with the next request that is refused
)

// alarmed reports whether there is the alarm NOSPACE.
func (s *Server) alarmed() bool {
	switch noSpace(s.space.alarm.Load()) {
	case noSpaceRaised:
		return true
	case noSpaceDisarmed:
		return false
	}
	return s.shortage(1) != ""
}

// alarms are those that there are now.
func (s *Server) alarms() ([]*pb.AlarmMember, error) {
	all, err := s.storedAlarms()
	all = slices.DeleteFunc(all, outOfSpace)
	if s.alarmed() {
		all = append(all, &pb.AlarmMember{MemberID: s.member.StatusV3().MemberID, Alarm: pb.AlarmType_NOSPACE})
	}
	for _, id := range s.differing() {
		all = append(all, &pb.AlarmMember{MemberID: id, Alarm: pb.AlarmType_CORRUPT})
	}
	return all, err
}

// differing lists the members whose data was found to differ.
func (s *Server) differing() []uint64 {
	if s.options.Comparison == nil {
		return nil
	}
	return s.options.Comparison.Differing()
}

// NoSpaceAlarm reports whether the alarm NOSPACE is raised and room is still short. A member that
// fails its health check gets no writes, so this must end without one.
func (s *Server) NoSpaceAlarm() bool {
	return s.db.IsOpen() && noSpace(s.space.alarm.Load()) != noSpaceDisarmed && s.OutOfSpace()
}

// OutOfSpace reports whether this member refuses new keys for want of room.
func (s *Server) OutOfSpace() bool { return s.db.IsOpen() && s.shortage(1) != "" }

// storedAlarms are those that an etcd has raised on this database. Pando raises none there.
func (s *Server) storedAlarms() (all []*pb.AlarmMember, err error) {
	if s.db.IsOpen() {
		s.db.withFile(func(b backend.Backend) { all, err = schema.NewAlarmBackend(s.log, b).GetAllAlarms() })
	}
	return all, err
}

func outOfSpace(a *pb.AlarmMember) bool { return a.Alarm == pb.AlarmType_NOSPACE }

// disarmed reports whether a request failed only because an etcd had no space here once, and removes its alarm.
func (s *Server) disarmed(failed error) bool {
	if !errors.Is(failed, etcderrors.ErrNoSpace) {
		return false
	}
	all, err := s.storedAlarms()
	for _, a := range all {
		if outOfSpace(a) && err == nil {
			err = s.disarm(s.life, a)
		}
	}
	return err == nil && slices.ContainsFunc(all, outOfSpace)
}

// disarm removes an alarm from the database.
func (s *Server) disarm(ctx context.Context, a *pb.AlarmMember) error {
	_, err := s.write(ctx, &pb.InternalRaftRequest{Alarm: &pb.AlarmRequest{
		Action: pb.AlarmRequest_DEACTIVATE, MemberID: a.MemberID, Alarm: a.Alarm,
	}})
	return err
}

// Alarm lists alarms, or ends them.
func (m *maintenanceServer) Alarm(ctx context.Context, r *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	if r.Action == pb.AlarmRequest_ACTIVATE {
		return m.UnimplementedMaintenanceServer.Alarm(ctx, r)
	}
	all, err := m.s.alarms()
	if err != nil {
		return nil, asStatus(err)
	}
	answer := &pb.AlarmResponse{}
	for _, a := range all {
		disarm := r.Action == pb.AlarmRequest_DEACTIVATE
		if a.Alarm != r.Alarm && (disarm || r.Alarm != pb.AlarmType_NONE) || disarm && a.MemberID != r.MemberID {
			continue
		}
		if disarm && a.Alarm == pb.AlarmType_CORRUPT && slices.Contains(m.s.differing(), a.MemberID) {
			m.s.options.Comparison.Request() // only a comparison ends this alarm
			continue
		}
		if disarm && outOfSpace(a) {
			m.s.space.alarm.Store(int32(noSpaceDisarmed))
		} else if disarm {
			if err := m.s.disarm(ctx, a); err != nil {
				return nil, asStatus(err)
			}
		}
		answer.Alarms = append(answer.Alarms, a)
	}
	answer.Header = m.s.header(0)
	return answer, nil
}
