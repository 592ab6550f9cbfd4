package v3

import (
	"context"
	"math"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/internal/guard/access"
)

// While only v2 has passwords, a lease belongs to everybody until v2's root attaches a shared key to
// it. A stranger must not reach that key by acting on the lease just before that.

// authorizeAnybody is guardShares for a new call, and returns the context for the method.
func (a *authorizer) authorizeAnybody(ctx context.Context, request any) (context.Context, error) {
	now := a.options.Guard.Now()
	if a.needsRootV2(now, request) {
		return withContest(ctx, changesKeys(request) && !isRevocation(request)), a.allowRootV2(ctx)
	}
	if len(now.Shares) == 0 || now.Need(access.V3, access.Shared) != access.RootV2 {
		return ctx, nil
	}
	if grant, ok := request.(*pb.LeaseGrantRequest); ok && a.mayBeAssigned(grant.ID) {
		return ctx, a.allowRootV2(ctx) // it could replace root's new lease with a shorter one
	}
	return withContest(ctx, isRevocation(request) && a.allowRootV2(ctx) != nil), nil
}

func isRevocation(request any) bool {
	_, ok := request.(*pb.LeaseRevokeRequest)
	return ok
}

// mayBeAssigned reports whether LeaseGrant may have given a lease this ID. raft.IDs describes their
// form: they are never small, and begin with the last bits of a member's ID.
func (a *authorizer) mayBeAssigned(id int64) bool {
	const memberBits, otherBits = 15, 48
	assigns := func(m *pb.Member) bool { return m.ID%(1<<memberBits) == uint64(id)>>otherBits }
	return id > math.MaxUint32 && slices.ContainsFunc(a.member.MembersV3(), assigns)
}

type contestKey struct{}

func withContest(ctx context.Context, contests bool) context.Context {
	if !contests {
		return ctx
	}
	return context.WithValue(ctx, contestKey{}, true)
}

// contestsLease reports whether a call is one side of a race that the leader has to decide: root's
// write to a share, or a stranger's revocation. See v3db.MarkContested.
func contestsLease(ctx context.Context) bool { return ctx.Value(contestKey{}) != nil }
