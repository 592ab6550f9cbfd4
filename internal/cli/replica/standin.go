package replica

import (
	"context"
	"hash/fnv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/client"
	"pando/internal/cli/keyspace"
)

// minStandInTTL keeps a key that is nearly over from getting a lease that needs constant renewals.
const minStandInTTL = 10

// standInID is the ID of a stand-in: the lease that the copy of a shared key gets in place of the key's
// v2 TTL. The ID follows from the name, so that a later comparison finds the copy unchanged.
func standInID(key string) int64 {
	h := fnv.New64a()
	h.Write([]byte(key))
	return int64(h.Sum64()>>3) | 1<<61
}

// giveStandIn gives a node a stand-in if it has a TTL without a lease, and otherwise drops its stand-in.
func (r *v3Replica) giveStandIn(n *client.Node) {
	id := standInID(n.Key)
	if n.Lease == id {
		return
	}
	if n.Lease != 0 || n.TTL == 0 {
		delete(r.tracked, id)
		return
	}
	n.Lease = id
	if r.tracked[id] == nil {
		r.tracked[id] = &trackedLease{id: id, standsFor: keyspace.Move(n.Key, r.mirror.To, r.mirror.From)}
	}
	r.tracked[id].due = time.Time{} // the new TTL may be shorter
}

// originalOfStandIn describes a key's v2 TTL as if it were the original of the lease at the destination.
func (r *v3Replica) originalOfStandIn(ctx context.Context, lease *trackedLease,
	there *pb.LeaseTimeToLiveResponse) (*pb.LeaseTimeToLiveResponse, error) {
	found, err := r.source.Get(ctx, lease.standsFor, client.GetOptions{Quorum: true})
	if keyspace.IsMissing(err) || (err == nil && found.Node.Dir) {
		return &pb.LeaseTimeToLiveResponse{TTL: -1}, nil
	}
	if err != nil {
		return nil, err
	}
	n := found.Node
	if err := r.source.AskOtherAPI(ctx, n, keyspace.AddSharedExpiry); err != nil {
		return nil, err
	}
	if n.TTL == 0 { // a directory can lose its TTL without a v3 event, so only a comparison helps
		lease.lapsed = true
	}
	original := &pb.LeaseTimeToLiveResponse{TTL: n.TTL, GrantedTTL: max(n.TTL, minStandInTTL)}
	if there.TTL >= 0 {
		original.GrantedTTL = there.GrantedTTL - 1
	}
	return original, nil
}
