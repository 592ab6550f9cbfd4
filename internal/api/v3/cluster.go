package v3

import (
	"context"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/logging"
	"pando/internal/network/urls"
	"pando/store"
)

// Membership is what Member knows and changes of the cluster. Changes are safe in any order: a new member votes as soon as it has
// caught up.
type Membership interface {
	// ListedMembers lists the members of the cluster, and Learners the members that do not vote.
	ListedMembers() []store.Member
	Learners() []uint64
	// AwaitMemberList waits until the member list can lead clients to the cluster.
	AwaitMemberList(ctx context.Context, patience time.Duration) error
	AddMember(ctx context.Context, peerURLs []string) (store.Member, error)
	// AddStandby adds a learner that has no vote until a client promotes it.
	AddStandby(ctx context.Context, peerURLs []string) (id uint64, err error)
	// IsStandby reports whether a member is such a learner. It does not wait.
	IsStandby(id uint64) bool
	// Promote returns when a learner votes. It gives the learner a moment to catch up. token is the client's.
	Promote(ctx context.Context, id uint64, token string) error
	UpdateMember(ctx context.Context, id uint64, peerURLs []string) error
	RemoveMember(ctx context.Context, id uint64) error
	// MoveLeader returns when another member leads, if this one did.
	MoveLeader(ctx context.Context, to uint64) error
}

type clusterServer struct {
	*core
	pb.UnimplementedClusterServer
}

// MemberList implements pb.ClusterServer, as the other methods do.
func (c *clusterServer) MemberList(ctx context.Context, r *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	if err := c.member.AwaitMemberList(ctx, 0); err != nil {
		return nil, asStatus(err)
	}
	if r.Linearizable {
		if err := c.member.ReadBarrier(ctx); err != nil {
			return nil, asStatus(err)
		}
	}
	return &pb.MemberListResponse{Header: c.header(0), Members: c.members()}, nil
}

// members returns the member list as clients get it.
func (c *core) members() (list []*pb.Member) {
	learners := c.member.Learners()
	for _, m := range c.member.ListedMembers() {
		list = append(list, &pb.Member{
			ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, IsLearner: slices.Contains(learners, m.ID),
		})
	}
	return list
}

// listAfterChange returns the member list for the response to a change.
func (c *clusterServer) listAfterChange(ctx context.Context) []*pb.Member {
	_ = c.member.AwaitMemberList(ctx, 0) // the change has succeeded in any case
	return c.members()
}

// MemberAdd adds a member. Each begins as a learner. The answer says so only if the client asked for
// one, because any other votes as soon as it has caught up.
func (c *clusterServer) MemberAdd(ctx context.Context, r *pb.MemberAddRequest) (*pb.MemberAddResponse, error) {
	peerURLs, err := parsePeerURLs(r.PeerURLs)
	if err != nil {
		return nil, err
	}
	id, err := c.add(ctx, peerURLs, r.IsLearner)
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

func (c *clusterServer) add(ctx context.Context, peerURLs []string, standby bool) (id uint64, err error) {
	if standby {
		return c.member.AddStandby(ctx, peerURLs)
	}
	added, err := c.member.AddMember(ctx, peerURLs)
	return added.ID, err
}

// MemberUpdate gives a member other peer URLs.
func (c *clusterServer) MemberUpdate(ctx context.Context, r *pb.MemberUpdateRequest) (*pb.MemberUpdateResponse, error) {
	peerURLs, err := parsePeerURLs(r.PeerURLs)
	if err != nil {
		return nil, err
	}
	if err := c.member.UpdateMember(ctx, r.ID, peerURLs); err != nil {
		return nil, asStatus(err)
	}
	return &pb.MemberUpdateResponse{Header: c.header(0), Members: c.listAfterChange(ctx)}, nil
}

// MemberRemove removes a member for good.
func (c *clusterServer) MemberRemove(ctx context.Context, r *pb.MemberRemoveRequest) (*pb.MemberRemoveResponse, error) {
	if err := c.member.RemoveMember(ctx, r.ID); err != nil {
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
	at, members := m.member.Status(), m.members()
	i := indexOf(members, r.TargetID)
	switch {
	case at.Leader != at.MemberID:
		return nil, rpctypes.ErrGRPCNotLeader
	case i < 0 || members[i].IsLearner:
		return nil, rpctypes.ErrGRPCBadLeaderTransferee
	case r.TargetID != at.MemberID:
		if err := m.member.MoveLeader(ctx, r.TargetID); err != nil {
			return nil, asStatus(err)
		}
		m.log.Info("a client has moved the leadership to "+members[i].Name, logging.MarkRoutine, logging.MarkClients)
	}
	return &pb.MoveLeaderResponse{Header: m.header(0)}, nil
}
