package v3

import (
	"context"
	"errors"
	"regexp"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// etcd used to renew leases without a login. So Patroni before 3.3.9, 4.0.8 and 4.1.1 does not log in
// again when a renewal is refused: it demotes its primary. These patterns match its User-Agent.
var (
	patroniUpTo302  = regexp.MustCompile(`^Patroni/(2|3\.0\.[0-2])\b`)
	patroniAfter302 = regexp.MustCompile(`^Patroni/(3\.0\.[34]|3\.[12]|3\.3\.[0-8]|4\.0\.[0-7]|4\.1\.0)\b`)
)

// streamStatus returns the status with which the gateway ends a stream that has failed. It gives the
// refusal of a renewal a form that an old Patroni recovers from.
func streamStatus(ctx context.Context, err error) *status.Status {
	failure := status.Convert(err)
	method, _ := runtime.RPCMethod(ctx)
	needsLogin := errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) || errors.Is(err, rpctypes.ErrGRPCUserEmpty)
	if method != pb.Lease_LeaseKeepAlive_FullMethodName || !needsLogin {
		return failure
	}
	headers, _ := metadata.FromOutgoingContext(ctx)
	agent := strings.Join(headers.Get(runtime.MetadataPrefix+"user-agent"), " ")
	switch {
	case patroniAfter302.MatchString(agent):
		// Patroni takes the lease for lost. It logs in, and moves its keys to a new lease.
		return status.New(codes.OK, failure.Message())
	case patroniUpTo302.MatchString(agent):
		// These releases must keep their lease: they would stay the leader if moving the leader key failed.
		// They retry this code, if they do not know the message, while the thread of their watch logs in.
		return status.New(codes.FailedPrecondition, failure.Message()+"; log in again")
	}
	return failure
}
