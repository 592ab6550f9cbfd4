package v3

import (
	"context"
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/auth"
	etcderrors "go.etcd.io/etcd/server/v3/etcdserver/errors"
	"go.etcd.io/etcd/server/v3/lease"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

var errStopped = rpctypes.ErrGRPCStopped

// asStatus is err as clients get it. A gRPC status stays as it is.
func asStatus(err error) error {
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
