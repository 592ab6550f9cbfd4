package v3

import (
	"context"
	"math"
	"math/rand/v2"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A stranger could end root's lease before it has a shared key, and grant its ID again with another
// TTL. So the leases of v2's root get their IDs from a range in which only root may choose.

// rootLeaseBits is the width of that range. It is one in eight million of all positive IDs.
const rootLeaseBits = 40

var errRootLeaseID = status.Error(codes.PermissionDenied,
	"etcdserver: permission denied: this lease ID is reserved for the root of the v2 API; log in as that root, or use the ID 0 to get a new one")

// firstRootLease returns where the range begins. It lies far above counters and timestamps, and
// differs between clusters, so that a mirror may copy the leases of one to another.
func (c *core) firstRootLease() int64 {
	return 1<<62 | int64(c.member.StatusV3().ClusterID>>3)>>rootLeaseBits<<rootLeaseBits
}

// choosesRootLease reports whether a request asks for an ID in the range.
func (c *core) choosesRootLease(request any) bool {
	grant, ok := request.(*pb.LeaseGrantRequest)
	return ok && grant.ID>>rootLeaseBits == c.firstRootLease()>>rootLeaseBits
}

// newLeaseID returns the ID for a grant that has chosen none.
func (c *core) newLeaseID(ctx context.Context) (id int64) {
	if contestsLease(ctx) {
		return c.firstRootLease() + rand.Int64N(1<<rootLeaseBits)
	}
	for id == 0 {
		id = int64(c.member.NextID() & math.MaxInt64)
	}
	return id
}
