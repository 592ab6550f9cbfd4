package v3

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A stranger could end root's lease before it has a shared key, and grant its ID again with another
// TTL. So while only v2 guards the shares, root's leases get IDs that only root may choose. The range
// is the same in every cluster, so that a restored or mirrored lease stays protected. It lies far from
// counters and timestamps, and holds one in eight million of the positive IDs.
const (
	firstRootLease = 0x7007a2_00000_00000
	lastRootLease  = 0x7007a2_fffff_fffff
)

var errRootLeaseID = status.Error(codes.PermissionDenied,
	"etcdserver: permission denied: this lease ID is reserved, so granting it needs the login of the v2 API's root")

type rootLeaseKey struct{}

// wantsRootLease reports whether a call was authorized as a grant that gets an ID from root's range.
func wantsRootLease(ctx context.Context) bool { return ctx.Value(rootLeaseKey{}) != nil }

// authorizeGrant refuses a grant that chooses an ID from root's range without root's login. It marks
// any other grant that may come from root, so that newLeaseID draws from that range.
func (a *authorizer) authorizeGrant(ctx context.Context, id int64) (context.Context, error) {
	if firstRootLease <= id && id <= lastRootLease {
		err := a.allowRootV2(ctx)
		if errors.Is(err, errNeedsRootV2) {
			err = errRootLeaseID
		}
		return ctx, err
	}
	// Any token or password counts as root's here, because a password is slow to check, and a stranger
	// gains nothing by a random ID. Only a certificate is checked.
	if TokenOf(ctx) != "" || a.allowRootV2(ctx) == nil {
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
