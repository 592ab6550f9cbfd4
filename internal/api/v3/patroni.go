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

// These patterns match the User-Agent of Patroni before 3.3.9, 4.0.8 and 4.1.1. Those releases expect
// to renew a lease without a login. At the usual refusal, they demote the primary instead of logging in.
var (
	patroniUpTo302  = regexp.MustCompile(`^Patroni/(2|3\.0\.[0-2])\b`)
	patroniAfter302 = regexp.MustCompile(`^Patroni/(3\.0\.[34]|3\.[12]|3\.3\.[0-8]|4\.0\.[0-7]|4\.1\.0)\b`)
)

// streamStatus returns the status with which the gateway ends a stream that has failed. It gives the
// refusal of a renewal a form that an old Patroni recovers from.
func streamStatus(ctx context.Context, err error) *status.Status {
	failure := status.Convert(err)
	method, _ := runtime.RPCMethod(ctx)
	if method != pb.Lease_LeaseKeepAlive_FullMethodName || !needsLogin(err) {
		return failure
	}
	headers, _ := metadata.FromOutgoingContext(ctx)
	agent := strings.Join(headers.Get(runtime.MetadataPrefix+"user-agent"), " ")
	switch {
	case patroniAfter302.MatchString(agent):
		// The refusal gets HTTP status 200. Patroni finds no TTL in it, and concludes that the lease has
		// expired. It asks for a new lease, logs in for that request, and moves its keys.
		return status.New(codes.OK, failure.Message())
	case patroniUpTo302.MatchString(agent):
		// The refusal gets a code that Patroni retries, which gives its watch thread time to log in. The
		// message changes too, because Patroni ignores the code of a message that it knows. Status 200
		// would be unsafe: these releases keep leading even if they fail to move the leader key.
		return status.New(codes.FailedPrecondition, failure.Message()+"; log in again")
	}
	return failure
}

// needsLogin reports whether a request was refused for lack of a current token. A signed token gets
// an old revision as soon as any user or role changes.
func needsLogin(err error) bool {
	return errors.Is(err, rpctypes.ErrGRPCUserEmpty) ||
		errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) ||
		errors.Is(err, rpctypes.ErrGRPCAuthOldRevision)
}
