package server

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/host"
	"pando/raft"
	"pando/store"
	"pando/urls"
)

// MembersV3 implements v3.Membership, as the other methods do.
func (s v3Adapter) MembersV3() []*etcdserverpb.Member {
	learners := s.node.Learners()
	var list []*etcdserverpb.Member
	for _, m := range s.View().Members() {
		list = append(list, &etcdserverpb.Member{
			ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, IsLearner: slices.Contains(learners, m.ID),
		})
	}
	return list
}

// StandbyV3 implements v3.Learners, as AddStandbyV3 and PromoteMemberV3 do.
func (s v3Adapter) StandbyV3() bool { return s.isStandby(s.MemberID()) }

// AddMemberV3 is POST /v2/members.
func (s v3Adapter) AddMemberV3(ctx context.Context, peerURLs []string) (uint64, error) {
	return s.addMember(ctx, peerURLs, false)
}

// AddStandbyV3 adds a learner that stays one.
func (s v3Adapter) AddStandbyV3(ctx context.Context, peerURLs []string) (uint64, error) {
	return s.addMember(ctx, peerURLs, true)
}

func (s v3Adapter) addMember(ctx context.Context, peerURLs []string, standby bool) (uint64, error) {
	all, err := urls.Place{}.ParseList(peerURLs)
	if err != nil {
		return 0, badURLs(err)
	}
	c := memberChange{Method: http.MethodPost, ID: s.newMemberID(all, host.Now()), PeerURLs: all, Standby: standby}
	if err := s.changeMembership(ctx, c); err != nil {
		return 0, v3MemberFailure(err)
	}
	if standby && s.View().Level() < store.LevelChecked && s.beside.Version() == "" {
		s.log.Warn("a member may run pando 1.0, which promotes every learner while it leads: upgrade it",
			zap.String("learner", raft.FormatID(c.ID)))
	}
	return c.ID, nil
}

const (
	// promotionPause is the time between two attempts to promote a learner, and promotionPatience
	// how long it may take to catch up before the client is told to try again.
	promotionPause    = 50 * time.Millisecond
	promotionPatience = 3 * time.Second
)

// PromoteMemberV3 returns when a learner votes.
func (s v3Adapter) PromoteMemberV3(ctx context.Context, id uint64) error {
	if err := s.BarrierV3(ctx); err != nil {
		return err
	}
	if s.isReplica(id) {
		return v3MemberFailure(errChosenVoters)
	}
	expected := slices.Contains(s.node.Learners(), id) || s.promotesItself(id)
	for deadline := time.Now().Add(promotionPatience); ; {
		err := s.changeMembership(ctx, memberChange{Method: methodPromote, ID: id})
		switch {
		case expected && errors.Is(err, errNotLearner):
			s.showChange(ctx)
			return nil
		case expected && slices.Contains(s.node.Voters(), id):
			return nil
		case !errors.Is(err, errLearnerBehind), time.Now().After(deadline):
			return v3MemberFailure(err)
		}
		select {
		case <-time.After(promotionPause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// promotesItself reports whether the leader may have promoted a member unasked. A script that adds,
// starts and promotes it must not fail because it came second.
func (s *server) promotesItself(id uint64) bool {
	m, _ := s.View().Member(id)
	return m.Role == store.RoleJoining || s.View().Level() == store.LevelV3
}

// UpdateMemberV3 is PUT /v2/members/ID.
func (s v3Adapter) UpdateMemberV3(ctx context.Context, id uint64, peerURLs []string) error {
	all, err := urls.Place{}.ParseList(peerURLs)
	if err != nil {
		return badURLs(err)
	}
	return v3MemberFailure(s.changeMembership(ctx, memberChange{Method: http.MethodPut, ID: id, PeerURLs: all}))
}

// RemoveMemberV3 is DELETE /v2/members/ID.
func (s v3Adapter) RemoveMemberV3(ctx context.Context, id uint64) error {
	return v3MemberFailure(s.changeMembership(ctx, memberChange{Method: http.MethodDelete, ID: id}))
}

// MoveLeaderV3 hands the leadership over.
func (s v3Adapter) MoveLeaderV3(ctx context.Context, to uint64) error {
	ctx, cancel := context.WithTimeout(ctx, s.requestTimeout())
	defer cancel()
	if err := s.node.HandOverTo(ctx, to); err != nil {
		return v3Failure(err)
	}
	if s.Leader() == s.MemberID() { // the other one does not answer
		return rpctypes.ErrGRPCTimeoutDueToConnectionLost
	}
	return nil
}

func badURLs(err error) error {
	return status.Error(codes.InvalidArgument, status.Convert(rpctypes.ErrGRPCMemberBadURLs).Message()+": "+err.Error())
}
