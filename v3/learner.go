package v3

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"
)

// Learners adds and promotes standbys: learners that a client has asked for. A standby gets the log
// and has no vote until a client promotes it. Any goroutine may call the methods.
type Learners interface {
	// StandbyV3 reports whether this member is a standby. It does not wait.
	StandbyV3() bool
	// AddStandbyV3 is Membership.AddMemberV3 for a standby.
	AddStandbyV3(ctx context.Context, peerURLs []string) (id uint64, err error)
	// PromoteMemberV3 returns when a learner votes. It gives the learner a moment to catch up.
	PromoteMemberV3(ctx context.Context, id uint64) error
}

// noLearners stands in where Options has none.
type noLearners struct{}

func (noLearners) StandbyV3() bool { return false }

func (noLearners) AddStandbyV3(context.Context, []string) (uint64, error) {
	return 0, rpctypes.ErrGRPCNotCapable
}

func (noLearners) PromoteMemberV3(context.Context, uint64) error { return rpctypes.ErrGRPCNotCapable }

func (s *Server) learners() Learners {
	if s.options.Learners == nil {
		return noLearners{}
	}
	return s.options.Learners
}

// MemberPromote gives a learner its vote.
func (c *clusterServer) MemberPromote(ctx context.Context, r *pb.MemberPromoteRequest) (*pb.MemberPromoteResponse, error) {
	if err := c.s.learners().PromoteMemberV3(ctx, r.ID); err != nil {
		return nil, asStatus(err)
	}
	return &pb.MemberPromoteResponse{Header: c.s.header(0), Members: c.s.member.MembersV3()}, nil
}

// servedByStandby are the calls that a standby answers, besides serializable ranges. etcd's learner
// refuses logins and health checks, too. Here a user can log in to take a snapshot.
var servedByStandby = map[string]bool{
	pb.Auth_Authenticate_FullMethodName:        true,
	pb.Maintenance_Snapshot_FullMethodName:     true,
	pb.Maintenance_Status_FullMethodName:       true,
	grpc_health_v1.Health_Check_FullMethodName: true,
	grpc_health_v1.Health_Watch_FullMethodName: true,
}

// refuseAtStandby returns the error at which clients go to another member. The request is nil for a
// stream.
func (s *Server) refuseAtStandby(method string, request any) error {
	read, _ := request.(*pb.RangeRequest)
	if !s.learners().StandbyV3() || servedByStandby[method] || read.GetSerializable() {
		return nil
	}
	return rpctypes.ErrGRPCNotSupportedForLearner
}

// standbyUnary comes after authorizeUnary, which waits until the member has replayed its log and knows
// what it is.
func (s *Server) standbyUnary(ctx context.Context, request any, info *grpc.UnaryServerInfo, method grpc.UnaryHandler) (any, error) {
	if err := s.refuseAtStandby(info.FullMethod, request); err != nil {
		return nil, err
	}
	return method(ctx, request)
}

// standbyStream is the same for streams.
func (s *Server) standbyStream(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, method grpc.StreamHandler) error {
	if err := s.refuseAtStandby(info.FullMethod, nil); err != nil {
		return err
	}
	return method(server, stream)
}
