package v3

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/security/access"
)

// A stranger could revoke root's lease just as it gets its first shared key, or grant its ID again with
// another TTL. So while only v2 guards the shares, root's leases get IDs that only root may choose or
// revoke. That decision depends on no key, so the order of the requests in the log does not matter.
//
// The range is the same in every cluster, so that a restored or mirrored lease stays protected. It lies
// far from counters and timestamps, and holds one in eight million of the positive IDs.
const (
	firstRootLease = 0x7007a2_00000_00000
	lastRootLease  = 0x7007a2_fffff_fffff
)

var errRootLeaseID = status.Error(codes.PermissionDenied,
	"etcdserver: permission denied: this lease ID is reserved, so granting or revoking it needs the login of the v2 API's root")

type rootLeaseKey struct{}

// wantsRootLease reports whether a call was authorized as a grant that gets an ID from root's range.
func wantsRootLease(ctx context.Context) bool { return ctx.Value(rootLeaseKey{}) != nil }

// reservesLeases reports whether root's range is in force.
func (a *authorizer) reservesLeases() bool {
	now := a.options.Guard.Now()
	return len(now.Shares) > 0 && now.Need(access.V3, access.Shared) == access.RootV2
}

// isReserved reports whether only v2's root may grant or revoke a lease ID.
func (a *authorizer) isReserved(id int64) bool {
	inRange := firstRootLease <= id && id <= lastRootLease
	return inRange && a.reservesLeases()
}

// allowReserved refuses a caller that may not grant or revoke a reserved ID.
func (a *authorizer) allowReserved(ctx context.Context) error {
	err := a.allowRootV2(ctx)
	if errors.Is(err, errNeedsRootV2) {
		return errRootLeaseID
	}
	return err
}

// authorizeGrant refuses a grant that chooses a reserved ID without root's login. It marks any other
// grant that seems to come from root, so that newLeaseID draws from root's range.
func (a *authorizer) authorizeGrant(ctx context.Context, id int64) (context.Context, error) {
	if a.isReserved(id) {
		return ctx, a.allowReserved(ctx)
	}
	// A password is slow to check, and a stranger gains nothing by a lease that he cannot revoke.
	if a.reservesLeases() && a.seemsRootV2(ctx) {
		ctx = context.WithValue(ctx, rootLeaseKey{}, true)
	}
	return ctx, nil
}

// newLeaseID returns the ID for a grant that has chosen none.
func (c *core) newLeaseID(ctx context.Context) (id int64) {
	if wantsRootLease(ctx) {
		return firstRootLease + rand.Int64N(lastRootLease-firstRootLease+1)
	}
	for id == 0 {
		id = int64(c.member.NextID() & math.MaxInt64)
	}
	return id
}
