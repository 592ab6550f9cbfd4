package v3

import (
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/conn/ability"
	"pando/internal/logs/logmark"
	"pando/urls"
)

// Membership is what Member knows and changes of the cluster. Changes are safe in any order: a new member votes as soon as it has
// caught up.
type Membership interface {
	// MembersV3 lists the members of the cluster.
	MembersV3() []*pb.Member
	// AddMemberV3 adds a member and returns its ID.
	AddMemberV3(ctx context.Context, peerURLs []string) (id uint64, err error)
	UpdateMemberV3(ctx context.Context, id uint64, peerURLs []string) error
	RemoveMemberV3(ctx context.Context, id uint64) error
	// MoveLeaderV3 returns when another member leads, if this one did.
	MoveLeaderV3(ctx context.Context, to uint64) error
}

type clusterServer struct {
	*core
	pb.UnimplementedClusterServer
}

// MemberList implements pb.ClusterServer, as the other methods do.
func (c *clusterServer) MemberList(ctx context.Context, r *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	if starting, ok := c.member.(ability.FailoverServer); ok {
		if err := starting.AwaitMemberList(ctx, 0); err != nil {
			return nil, asStatus(err)
		}
	}
	if r.Linearizable {
		if err := c.member.BarrierV3(ctx); err != nil {
			return nil, asStatus(err)
		}
	}
	return &pb.MemberListResponse{Header: c.header(0), Members: c.member.MembersV3()}, nil
}

// listAfterChange returns the member list for the response to a change.
func (c *clusterServer) listAfterChange(ctx context.Context) []*pb.Member {
	if starting, ok := c.member.(ability.FailoverServer); ok {
		_ = starting.AwaitMemberList(ctx, 0) // the change has succeeded in any case
	}
	return c.member.MembersV3()
}

// MemberAdd adds a member. Each begins as a learner. The answer says so only if the client asked for
// one, because any other votes as soon as it has caught up.
func (c *clusterServer) MemberAdd(ctx context.Context, r *pb.MemberAddRequest) (*pb.MemberAddResponse, error) {
	add := c.member.AddMemberV3
	if r.IsLearner {
		add = c.options.Learners.AddStandbyV3
	}
	peerURLs, err := parsePeerURLs(r.PeerURLs)
	if err != nil {
		return nil, err
	}
	id, err := add(ctx, peerURLs)
	if err != nil {
		return nil, asStatus(err)
	}
	answer := &pb.MemberAddResponse{Header: c.header(0), Members: c.listAfterChange(ctx)}
	if i := indexOf(answer.Members, id); i >= 0 {
		answer.Member = answer.Members[i]
		answer.Member.IsLearner = answer.Member.IsLearner && r.IsLearner
	}
	return answer, nil
}

// MemberUpdate gives a member other peer URLs.
func (c *clusterServer) MemberUpdate(ctx context.Context, r *pb.MemberUpdateRequest) (*pb.MemberUpdateResponse, error) {
	peerURLs, err := parsePeerURLs(r.PeerURLs)
	if err != nil {
		return nil, err
	}
	if err := c.member.UpdateMemberV3(ctx, r.ID, peerURLs); err != nil {
		return nil, asStatus(err)
	}
	return &pb.MemberUpdateResponse{Header: c.header(0), Members: c.listAfterChange(ctx)}, nil
}

// MemberRemove removes a member for good.
func (c *clusterServer) MemberRemove(ctx context.Context, r *pb.MemberRemoveRequest) (*pb.MemberRemoveResponse, error) {
	if err := c.member.RemoveMemberV3(ctx, r.ID); err != nil {
		return nil, asStatus(err)
	}
	// A member that has removed itself may never apply that change.
	others := slices.DeleteFunc(slices.Clone(c.listAfterChange(ctx)), func(m *pb.Member) bool { return m.ID == r.ID })
	return &pb.MemberRemoveResponse{Header: c.header(0), Members: others}, nil
}

// parsePeerURLs takes URLs in any spelling, and returns them in the usual one.
func parsePeerURLs(given []string) ([]string, error) {
	all, err := urls.Place{}.ParseList(given)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "%v: %v", rpctypes.ErrMemberBadURLs, err)
	}
	return all, nil
}

func indexOf(members []*pb.Member, id uint64) int {
	return slices.IndexFunc(members, func(m *pb.Member) bool { return m.ID == id })
}

// MoveLeader hands the leadership to another member.
func (m *maintenanceServer) MoveLeader(ctx context.Context, r *pb.MoveLeaderRequest) (*pb.MoveLeaderResponse, error) {
	at, members := m.member.StatusV3(), m.member.MembersV3()
	i := indexOf(members, r.TargetID)
	switch {
	case at.Leader != at.MemberID:
		return nil, rpctypes.ErrGRPCNotLeader
	case i < 0 || members[i].IsLearner:
		return nil, rpctypes.ErrGRPCBadLeaderTransferee
	case r.TargetID != at.MemberID:
		if err := m.member.MoveLeaderV3(ctx, r.TargetID); err != nil {
			return nil, asStatus(err)
		}
		m.log.Info("a client has moved the leadership to "+members[i].Name, logmark.Routine, logmark.Clients)
	}
	return &pb.MoveLeaderResponse{Header: m.header(0)}, nil
}
