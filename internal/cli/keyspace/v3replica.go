package keyspace

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/client"
	"pando/internal/cli/v3conn"
)

// v3Replica gives each lease of the source a copy with the same ID. It renews the copy while the
// original lives, and revokes it after.
//
// A copy is granted for one second longer than its original. That tells the two apart after a
// restart, and keeps two mirrors in opposite directions from renewing each other's leases for ever.
type v3Replica struct {
	source, to *V3
	once       bool
	tracked    map[int64]*trackedLease
	refreshed  time.Time
	lost       bool // a copy has expired too early, and taken its keys along
}

type trackedLease struct {
	due     time.Time // when it is looked at next
	seen    bool      // it has existed at the destination
	isCopy  bool
	granted int64 // its TTL at the destination
}

// Replica implements Space.
func (v *V3) Replica(m Mirror) Replica {
	return &v3Replica{source: m.Source.(*V3), to: v, once: m.Once, tracked: map[int64]*trackedLease{}}
}

// Track also refreshes, because a large copy takes longer than many leases last.
func (r *v3Replica) Track(ctx context.Context, n *client.Node) error {
	if r.once {
		return nil
	}
	if _, err := r.leaseFor(ctx, n); err != nil && !errors.Is(err, errExpired) {
		return err
	}
	if time.Since(r.refreshed) < time.Second {
		return nil
	}
	return r.refresh(ctx)
}

// Write gives a single copy the time that is left, because nobody will renew its leases.
func (r *v3Replica) Write(ctx context.Context, writes iter.Seq2[Write, error], o WriteOptions) error {
	if r.once {
		return r.to.Write(ctx, writes, o)
	}
	return r.to.newWriter(r, o).write(ctx, writes)
}

func (r *v3Replica) Repeat(ctx context.Context, writes []Write) (written int, err error) {
	for _, one := range writes {
		if err := r.Track(ctx, one.Node); err != nil {
			return 0, err
		}
	}
	w := r.to.newWriter(r, WriteOptions{Done: func(w Write, err error) error {
		if written++; err != nil {
			return fmt.Errorf("%s: %w", Printable(w.Key), err)
		}
		return nil
	}})
	w.skipSame = true
	err = w.write(ctx, Each(writes))
	return written, err
}

func (r *v3Replica) Refresh(ctx context.Context) error {
	if err := r.refresh(ctx); err != nil || !r.lost {
		return err
	}
	r.lost = false
	return fmt.Errorf("%w: a lease has ended at the destination, and lives on at the source", ErrGap)
}

func (r *v3Replica) refresh(ctx context.Context) error {
	r.refreshed = time.Now()
	for id, lease := range r.tracked {
		if time.Until(lease.due) > 0 {
			continue
		}
		if err := r.follow(ctx, id, lease); err != nil && !errors.Is(err, errExpired) {
			return err
		}
	}
	return nil
}

func (r *v3Replica) leaseFor(ctx context.Context, n *client.Node) (int64, error) {
	if n.Lease == 0 {
		return 0, nil
	}
	lease := r.tracked[n.Lease]
	if lease == nil {
		lease = &trackedLease{}
		r.tracked[n.Lease] = lease
	}
	if !lease.due.IsZero() {
		return n.Lease, nil
	}
	return n.Lease, r.follow(ctx, n.Lease, lease)
}

func (r *v3Replica) forget(n *client.Node) bool {
	if lease := r.tracked[n.Lease]; lease != nil {
		lease.due = time.Time{}
	}
	return true
}

// follow makes a lease at the destination what it is at the source.
func (r *v3Replica) follow(ctx context.Context, id int64, lease *trackedLease) error {
	there, err := r.to.timeToLive(ctx, id) // first, in case both are one lease that is ending
	if err != nil {
		return err
	}
	source, err := r.source.timeToLive(ctx, id)
	if err != nil {
		return err
	}
	originalIsThere := lease.seen && source.GrantedTTL > lease.granted
	switch {
	case source.TTL < 0, there.TTL < 0 && originalIsThere:
		return r.end(ctx, id, lease)
	case there.TTL < 0:
		_, err = r.to.leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: source.GrantedTTL + 1})
		if err != nil && !errors.Is(err, rpctypes.ErrLeaseExist) {
			return err
		}
		r.lost = r.lost || lease.seen
		lease.isCopy, lease.granted, there.TTL = true, source.GrantedTTL+1, source.GrantedTTL+1
	default:
		lease.isCopy, lease.granted = there.GrantedTTL > source.GrantedTTL, there.GrantedTTL
		if lease.isCopy {
			if there.TTL, err = r.to.keepAlive(ctx, id); err != nil {
				return err
			}
		}
	}
	lease.seen = true
	lease.due = time.Now().Add(time.Duration(min(there.TTL/3, source.TTL+1)) * time.Second)
	return nil
}

// end stops tracking a lease whose original has ended, and revokes the copy.
func (r *v3Replica) end(ctx context.Context, id int64, lease *trackedLease) error {
	if lease.isCopy {
		_, err := r.to.leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: id})
		if err != nil && !client.IsRefusal(err) { // a refused one expires
			return err
		}
	}
	delete(r.tracked, id)
	return errExpired
}

// keepAlivePatience is how long a renewal may take.
const keepAlivePatience = 5 * time.Second

// keepAlive renews a lease once, and returns its TTL: 0 if it has ended.
func (v *V3) keepAlive(ctx context.Context, id int64) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, keepAlivePatience)
	defer cancel()
	stream, err := v.leases.LeaseKeepAlive(ctx)
	if err != nil {
		return 0, err
	}
	_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: id}) // Recv has the reason for a failure
	r, err := stream.Recv()
	if err != nil {
		return 0, v3conn.StreamError(err)
	}
	return r.TTL, nil
}
