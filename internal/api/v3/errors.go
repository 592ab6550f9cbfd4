package v3

import (
	"context"
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/auth"
	etcderrors "go.etcd.io/etcd/server/v3/etcdserver/errors"
	"go.etcd.io/etcd/server/v3/lease"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/member/outcome"
)

var errStopped = rpctypes.ErrGRPCStopped

// asStatus is err as clients get it. A gRPC status stays as it is.
func asStatus(err error) error {
	err = fromMember(err)
	if _, ok := status.FromError(err); ok {
		return err
	}
	for cause, shown := range reworded {
		if errors.Is(err, cause) {
			return shown
		}
	}
	for cause := err; cause != nil; cause = errors.Unwrap(cause) {
		if shown := statusByText(cause.Error()); shown != nil {
			return shown
		}
	}
	return status.Error(codes.Unknown, err.Error())
}

// fromMember returns the status for an error of package outcome, and any other error as it is. It
// leaves the hint out, because etcd's clients know an error by its whole text.
func fromMember(err error) error {
	e, ok := errors.AsType[*outcome.Error](err)
	switch {
	case errors.Is(err, outcome.ErrStopped):
		return errStopped
	case !ok:
		return err
	case byKind[e.Kind] != nil:
		return byKind[e.Kind]
	case e.Kind == outcome.DiskFull:
		return status.Errorf(codes.ResourceExhausted, "etcdserver: %v: writes are refused, reads go on", e.Cause)
	}
	code := codes.FailedPrecondition
	if e.Kind == outcome.InDoubt || e.Kind == outcome.Unavailable {
		code = codes.Unavailable
	}
	return status.Error(code, "etcdserver: "+strings.TrimPrefix(e.Message, "etcdserver: "))
}

// outcomeStream applies fromMember to the end of a stream.
func outcomeStream(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, method grpc.StreamHandler) error {
	return fromMember(method(server, stream))
}

// byKind are the outcomes for which etcd has an error of its own.
var byKind = map[outcome.Kind]error{
	outcome.Busy:            rpctypes.ErrGRPCRequestTooManyRequests,
	outcome.TooLarge:        rpctypes.ErrGRPCRequestTooLarge,
	outcome.UnknownMember:   rpctypes.ErrGRPCMemberNotFound,
	outcome.RemovedMember:   rpctypes.ErrGRPCMemberNotFound,
	outcome.IDExists:        rpctypes.ErrGRPCMemberExist,
	outcome.PeerURLExists:   rpctypes.ErrGRPCPeerURLExist,
	outcome.LastMember:      rpctypes.ErrGRPCMemberNotEnoughStarted,
	outcome.TooFewStarted:   rpctypes.ErrGRPCMemberNotEnoughStarted,
	outcome.NotLearner:      rpctypes.ErrGRPCMemberNotLearner,
	outcome.LearnerBehind:   rpctypes.ErrGRPCLearnerNotReady,
	outcome.TooManyLearners: rpctypes.ErrGRPCTooManyLearners,
}

// statusByText asks the client library whether it knows an error of the state machine, and with
// which code. Clients recognize errors by their text, which begins with the server's name. It
// returns nil for an unknown text.
func statusByText(text string) error {
	const server = "etcdserver: "
	text = server + strings.TrimPrefix(strings.TrimPrefix(text, server), "auth: ")
	if known, ok := errors.AsType[rpctypes.EtcdError](rpctypes.Error(errors.New(text))); ok {
		return status.Error(known.Code(), text)
	}
	return nil
}

// reworded are the errors that the client library does not find by their own text.
var reworded = map[error]error{
	// The request may succeed later.
	context.Canceled:         rpctypes.ErrGRPCCanceled,
	context.DeadlineExceeded: rpctypes.ErrGRPCTimeout,
	lease.ErrNotPrimary:      rpctypes.ErrGRPCNoLeader,
	auth.ErrAuthOldRevision:  rpctypes.ErrGRPCAuthOldRevision,
	etcderrors.ErrNoSpace:    rpctypes.ErrGRPCNoSpace,

	// Something is missing.
	lease.ErrLeaseNotFound:     rpctypes.ErrGRPCLeaseNotFound,
	auth.ErrPermissionNotGiven: rpctypes.ErrGRPCPermissionNotGiven,
	auth.ErrRoleNotFound:       rpctypes.ErrGRPCRoleNotFound,
	auth.ErrUserNotFound:       rpctypes.ErrGRPCUserNotFound,

	// A name is taken.
	auth.ErrRoleAlreadyExist: rpctypes.ErrGRPCRoleAlreadyExist,
	auth.ErrUserAlreadyExist: rpctypes.ErrGRPCUserAlreadyExist,
}
