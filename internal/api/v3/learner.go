package v3

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

// MemberPromote gives a learner its vote.
func (c *clusterServer) MemberPromote(ctx context.Context, r *pb.MemberPromoteRequest) (*pb.MemberPromoteResponse, error) {
	if err := c.member.Promote(ctx, r.ID, TokenOf(ctx)); err != nil {
		return nil, asStatus(err)
	}
	return &pb.MemberPromoteResponse{Header: c.header(0), Members: c.members()}, nil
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
// stream. It comes after the authorization, which waits until the member knows what it is.
func (c *core) refuseAtStandby(ctx context.Context, method string, request any) error {
	read, _ := request.(*pb.RangeRequest)
	if !c.member.IsStandby(c.member.MemberID()) || servedByStandby[method] || read.GetSerializable() {
		return nil
	}
	var minor int
	_, _ = fmt.Sscanf(clientVersion(ctx), "3.%d", &minor) // 0 for a client that names no version
	if minor <= 5 {
		return errLearnerUpTo35
	}
	return rpctypes.ErrGRPCNotSupportedForLearner
}

// errLearnerUpTo35 is a learner's refusal in etcd 3.4 and 3.5. etcd 3.6 changed the code, and etcd's
// client moves on only at the code of its own release.
var errLearnerUpTo35 = status.Error(codes.Unavailable, rpctypes.ErrorDesc(rpctypes.ErrGRPCNotSupportedForLearner))

// standbyStream is the interceptor that calls it for streams.
func (c *core) standbyStream(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, method grpc.StreamHandler) error {
	if err := c.refuseAtStandby(stream.Context(), info.FullMethod, nil); err != nil {
		return err
	}
	return method(server, stream)
}
