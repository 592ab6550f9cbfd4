package server

import (
	"context"
	"net/http"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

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

// AddMemberV3 is POST /v2/members.
func (s v3Adapter) AddMemberV3(ctx context.Context, peerURLs []string) (uint64, error) {
	all, err := urls.Place{}.ParseList(peerURLs)
	if err != nil {
		return 0, badURLs(err)
	}
	id := s.newMemberID(all, hostTime())
	return id, v3MemberFailure(s.changeMembership(ctx, memberChange{Method: http.MethodPost, ID: id, PeerURLs: all}))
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
