package v3

import (
	"cmp"
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

// Comparison is what the members have found by comparing their data. Any goroutine may call its
// methods, and none of them waits.
type Comparison interface {
	// Serving returns a context that ends when this member is quarantined. Its cause says why.
	Serving() context.Context
	// Differing lists the members for which the alarm CORRUPT is raised.
	Differing() []uint64
	// Request has the members compare again soon.
	Request()
}

// diagnostic are the calls that a quarantined member still answers. None of them shows a key.
var diagnostic = map[string]bool{
	pb.Auth_Authenticate_FullMethodName:        true,
	pb.Cluster_MemberList_FullMethodName:       true,
	pb.Maintenance_Alarm_FullMethodName:        true,
	pb.Maintenance_Hash_FullMethodName:         true,
	pb.Maintenance_HashKV_FullMethodName:       true,
	pb.Maintenance_Status_FullMethodName:       true,
	grpc_health_v1.Health_Check_FullMethodName: true,
	grpc_health_v1.Health_Watch_FullMethodName: true,
}

// serving returns a context that ends when this member is quarantined.
func (c *core) serving() context.Context {
	if c.options.Comparison == nil {
		return context.Background()
	}
	return c.options.Comparison.Serving()
}

// quarantined returns the error for clients once serving has ended, and nil before. etcd's code
// is DataLoss, at which clients give up. At Unavailable they go to another member.
func quarantined(serving context.Context) error {
	if serving.Err() == nil {
		return nil
	}
	return status.Error(codes.Unavailable, context.Cause(serving).Error())
}

// quarantineUnary refuses calls at a quarantined member. It looks again before the answer leaves,
// because the call may have waited for the comparison at the start.
func (c *core) quarantineUnary(ctx context.Context, request any, info *grpc.UnaryServerInfo, method grpc.UnaryHandler) (any, error) {
	serving := c.serving()
	if err := quarantined(serving); err != nil && !diagnostic[info.FullMethod] {
		return nil, err
	}
	answer, err := method(ctx, request)
	if err := quarantined(serving); err != nil && !diagnostic[info.FullMethod] {
		return nil, err
	}
	return answer, err
}

// quarantineStream refuses streams at a quarantined member, and ends those that are open.
func (c *core) quarantineStream(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, method grpc.StreamHandler) error {
	if diagnostic[info.FullMethod] {
		return method(server, stream)
	}
	serving := c.serving()
	if err := quarantined(serving); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	defer context.AfterFunc(serving, cancel)()
	err := method(server, servedStream{streamWith{stream, ctx}, serving})
	return cmp.Or(quarantined(serving), err)
}

// servedStream sends nothing once serving has ended.
type servedStream struct {
	grpc.ServerStream
	serving context.Context
}

// SendMsg implements grpc.ServerStream.
func (s servedStream) SendMsg(m any) error {
	if err := quarantined(s.serving); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(m)
}
