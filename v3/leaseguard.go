package v3

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/internal/guard/access"
)

// While only v2 has passwords, anybody may revoke a lease until v2's root attaches a shared key to it.
// Only the leader knows which of two such requests comes first, so their entries are marked for it.

type (
	contestKey   struct{}
	overtakenKey struct{}
)

// overtaken marks the context of a call whose first decision is out of date. Only such a revocation
// has its login checked although the lease has no shared key.
func overtaken(ctx context.Context) context.Context {
	return context.WithValue(ctx, overtakenKey{}, true)
}

// contestsLease reports whether a call was authorized as one side of that race: as root's write to a
// share, or as a revocation that was allowed without root's login. See v3db.MarkContested.
func contestsLease(ctx context.Context) bool { return ctx.Value(contestKey{}) != nil }

// needSameEntry reports whether two authorizations of a call ask for the same entry in the log.
func needSameEntry(a, b context.Context) bool {
	return contestsLease(a) == contestsLease(b) && wantsRootLease(a) == wantsRootLease(b)
}

// authorizeAnybody is guardShares for a new call, and returns the context for the method.
func (a *authorizer) authorizeAnybody(ctx context.Context, request any) (context.Context, error) {
	now := a.options.Guard.Now()
	if grant, ok := request.(*pb.LeaseGrantRequest); ok && onlyV2GuardsShares(now) {
		return a.authorizeGrant(ctx, grant.ID)
	}
	_, revokes := request.(*pb.LeaseRevokeRequest)
	var contests bool
	var err error
	switch {
	case a.needsRootV2(now, request):
		contests, err = !revokes && changesKeys(request), a.allowRootV2(ctx)
	case revokes && onlyV2GuardsShares(now):
		// Root must not starve behind its own writes. A password is slow to check, so root passes for a
		// stranger until it has lost a race.
		contests = ctx.Value(overtakenKey{}) == nil || a.allowRootV2(ctx) != nil
	}
	if contests {
		ctx = context.WithValue(ctx, contestKey{}, true)
	}
	return ctx, err
}

func onlyV2GuardsShares(now access.State) bool {
	return len(now.Shares) > 0 && now.Need(access.V3, access.Shared) == access.RootV2
}
