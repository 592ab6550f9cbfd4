package v3

import (
	"errors"
	"fmt"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/auth"
	etcderrors "go.etcd.io/etcd/server/v3/etcdserver/errors"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// TestErrorsKeepTheirCodes fails if an update of the library changes a text that asStatus looks up.
func TestErrorsKeepTheirCodes(t *testing.T) {
	for code, causes := range map[codes.Code][]error{
		codes.DataLoss: {etcderrors.ErrCorrupt},
		codes.FailedPrecondition: {
			auth.ErrAuthNotEnabled, auth.ErrPermissionNotGranted, auth.ErrRoleNotGranted,
			auth.ErrRootRoleNotExist, auth.ErrRootUserNotExist, lease.ErrLeaseExists,
		},
		codes.InvalidArgument: {
			auth.ErrAuthFailed, auth.ErrInvalidAuthMgmt, auth.ErrRoleEmpty, auth.ErrUserEmpty,
			etcderrors.ErrKeyNotFound,
		},
		codes.NotFound:         {lease.ErrLeaseNotFound},
		codes.OutOfRange:       {lease.ErrLeaseTTLTooLarge, mvcc.ErrCompacted, mvcc.ErrFutureRev},
		codes.PermissionDenied: {auth.ErrPermissionDenied},
		codes.Unauthenticated:  {auth.ErrInvalidAuthToken},
		codes.Unknown:          {errors.New("anything else")},
	} {
		for _, cause := range causes {
			got := asStatus(fmt.Errorf("wrapped: %w", cause))
			_, known := errors.AsType[rpctypes.EtcdError](rpctypes.Error(got))
			if status.Code(got) != code || known == (code == codes.Unknown) {
				t.Errorf("%v is shown as %v, want %v", cause, got, code)
			}
		}
	}
}
