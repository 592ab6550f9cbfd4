package replica

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/v3conn"
)

// v3Replica gives each lease of the source a copy with the same ID. It renews the copy while the
// original lives, and revokes it after.
//
// A copy is granted for one second longer than its original. That tells the two apart after a
// restart, and keeps two mirrors in opposite directions from renewing each other's leases for ever.
type v3Replica struct {
	source, to *keyspace.V3
	leases     pb.LeaseClient // of the destination
	mirror     Mirror
	tracked    map[int64]*trackedLease
	refreshed  time.Time
	renewals   *keyspace.Window
	// found has the leases of the keys that a comparison has found at the destination.
	found map[int64]bool
}

// trackedLease belongs to one goroutine during a refresh.
type trackedLease struct {
	id        int64
	standsFor string    // the source's key, if the lease is a stand-in
	due       time.Time // when it is looked at next; zero: before a key gets it
	expires   time.Time // the copy lives at least until then; zero: it has not been seen yet
	isCopy    bool
	granted   int64 // its TTL at the destination
	created   bool  // this mirror has granted the copy since the last Refresh
	lapsed    bool  // the copy may have expired since then, and taken its keys along
	ended     bool  // the original has ended
}

func newV3Replica(v *keyspace.V3, m Mirror) *v3Replica {
	return &v3Replica{
		source: m.Source.(*keyspace.V3), to: v, mirror: m, tracked: map[int64]*trackedLease{}, found: map[int64]bool{},
		renewals: keyspace.NewWindow(v.Timeout()), leases: pb.NewLeaseClient(v),
	}
}

func (r *v3Replica) Found(n *client.Node) {
	if n.Lease != 0 && !r.mirror.Once {
		r.found[n.Lease] = true
	}
}

func (*v3Replica) Spared(string) {}

// Track also refreshes, because a large copy takes longer than many leases last. A new lease waits
// for the next refresh, which copies many leases at a time.
func (r *v3Replica) Track(ctx context.Context, n *client.Node) error {
	r.giveStandIn(n)
	if r.mirror.Once {
		clear(r.tracked)
		return nil
	}
	if n.Lease != 0 && r.tracked[n.Lease] == nil {
		r.tracked[n.Lease] = &trackedLease{id: n.Lease}
	}
	if time.Since(r.refreshed) < renewEvery {
		return nil
	}
	return r.refresh(ctx)
}

// Write gives a single copy the time that is left, because nobody will renew its leases.
func (r *v3Replica) Write(ctx context.Context, writes iter.Seq2[keyspace.Write, error], o keyspace.WriteOptions) error {
	if !r.mirror.Once {
		o.Leases = r
	}
	return r.to.Write(ctx, writes, o)
}

func (r *v3Replica) Repeat(ctx context.Context, writes []keyspace.Write) (written int, err error) {
	for _, one := range writes {
		if err := r.Track(ctx, one.Node); err != nil {
			return 0, err
		}
	}
	if err := r.refresh(ctx); err != nil { // a key that is skipped as unchanged must have a renewed lease
		return 0, err
	}
	err = r.to.Repeat(ctx, writes, keyspace.WriteOptions{Leases: r, Done: func(w keyspace.Write, err error) error {
		if written++; err != nil {
			return fmt.Errorf("%s: %w", keyspace.Printable(w.Key), err)
		}
		return nil
	}})
	return written, err
}

func (r *v3Replica) Refresh(ctx context.Context) error {
	if err := r.refresh(ctx); err != nil {
		return err
	}
	lost := false
	for id, lease := range r.tracked {
		lost = lost || lease.lapsed || (lease.created && r.found[id])
		lease.lapsed, lease.created = false, false
	}
	clear(r.found)
	if lost {
		return fmt.Errorf("%w: a copy may have expired, although its key lives on", keyspace.ErrGap)
	}
	return nil
}

// refresh follows the leases that are due, and stops tracking those that have ended.
func (r *v3Replica) refresh(ctx context.Context) error {
	var due []*trackedLease
	for _, lease := range r.tracked {
		if time.Until(lease.due) <= 0 {
			due = append(due, lease)
		}
	}
	err := renewAll(ctx, r.renewals, due, func(l *trackedLease) time.Time { return l.expires },
		func(l *trackedLease) error { return r.follow(ctx, l) })
	maps.DeleteFunc(r.tracked, func(_ int64, l *trackedLease) bool { return l.ended })
	r.refreshed = time.Now()
	return err
}

func (r *v3Replica) LeaseFor(ctx context.Context, n *client.Node) (int64, error) {
	if n.Lease == 0 {
		return 0, nil
	}
	lease := r.tracked[n.Lease]
	if lease == nil {
		return 0, keyspace.ErrExpired
	}
	if lease.due.IsZero() {
		if err := r.refresh(ctx); err != nil {
			return 0, err
		}
	}
	if lease.ended {
		return 0, keyspace.ErrExpired
	}
	return n.Lease, nil
}

func (r *v3Replica) Forget(n *client.Node) bool {
	if lease := r.tracked[n.Lease]; lease != nil {
		lease.due = time.Time{}
	}
	return true
}

// follow makes a lease at the destination what it is at the source.
func (r *v3Replica) follow(ctx context.Context, lease *trackedLease) error {
	asked := time.Now()
	there, err := r.to.TimeToLive(ctx, lease.id) // first, in case both are one lease that is ending
	if err != nil {
		return err
	}
	source, err := r.original(ctx, lease, there)
	if err != nil {
		return err
	}
	seen := !lease.expires.IsZero()
	originalIsThere := seen && lease.standsFor == "" && source.GrantedTTL > lease.granted
	revoked := source.TTL < 0 && source.GrantedTTL == 0 // a lease that is only due may outlive its leader
	switch {
	case revoked, there.TTL < 0 && originalIsThere:
		return r.end(ctx, lease)
	case there.TTL < 0:
		lease.created, lease.lapsed = true, lease.lapsed || seen // also if the response gets lost
		_, err = r.leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: lease.id, TTL: source.GrantedTTL + 1})
		there.TTL = source.GrantedTTL + 1
		if errors.Is(err, rpctypes.ErrLeaseExist) { // another mirror was faster, or the old copy is about to end
			there.TTL, err = r.keepAlive(ctx, lease.id)
		}
		if err != nil {
			return err
		}
		lease.isCopy, lease.granted = true, source.GrantedTTL+1
	default:
		lease.isCopy, lease.granted = there.GrantedTTL > source.GrantedTTL, there.GrantedTTL
		if lease.isCopy {
			if there.TTL, err = r.keepAlive(ctx, lease.id); err != nil {
				return err
			}
		}
		// A copy whose time has passed may be one that another mirror has granted again.
		overdue := seen && time.Now().After(lease.expires)
		lease.lapsed = lease.lapsed || (lease.isCopy && overdue)
	}
	lease.expires = asked.Add(time.Duration(there.TTL) * time.Second)
	// The copy is looked at three times in its TTL, and just after the original would end.
	lease.due = asked.Add(time.Duration(min(there.TTL/3, source.TTL+1)) * time.Second)
	return nil
}

func (r *v3Replica) original(ctx context.Context, lease *trackedLease,
	there *pb.LeaseTimeToLiveResponse) (*pb.LeaseTimeToLiveResponse, error) {
	if lease.standsFor != "" {
		return r.originalOfStandIn(ctx, lease, there)
	}
	return r.source.TimeToLive(ctx, lease.id)
}

// end revokes the copy of a lease whose original has ended.
func (r *v3Replica) end(ctx context.Context, lease *trackedLease) error {
	if lease.isCopy {
		_, err := r.leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: lease.id})
		if err != nil && !client.IsRefusal(err) { // a refused one expires
			return err
		}
	}
	lease.ended = true
	return nil
}

// keepAlivePatience is how long a renewal may take.
const keepAlivePatience = 5 * time.Second

// keepAlive renews a lease once, and returns its TTL: 0 if it has ended.
func (r *v3Replica) keepAlive(ctx context.Context, id int64) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, keepAlivePatience)
	defer cancel()
	stream, err := r.leases.LeaseKeepAlive(ctx)
	if err != nil {
		return 0, err
	}
	_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: id}) // Recv has the reason for a failure
	renewed, err := stream.Recv()
	if err != nil {
		return 0, v3conn.StreamError(err)
	}
	return renewed.TTL, nil
}
