package v3

import (
	"context"
	"errors"
	"io"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/lease"
)

// readAhead bounds the requests of one stream that have been read and not answered.
const readAhead = 512

// LeaseKeepAlive renews leases for as long as the client asks. A TTL of 0 says that there is no such
// lease. A client renews all its leases on one stream, so requests do not wait for the answers
// before them. The answers keep their order.
func (l *leaseServer) LeaseKeepAlive(stream pb.Lease_LeaseKeepAliveServer) error {
	ctx := stream.Context()
	begun := make(chan *renewal, readAhead) // the reader closes it, after it has set ended
	var ended error
	l.wg.Go(func() { // the stream ends when this method returns
		defer close(begun)
		ended = l.readRenewals(stream, begun)
	})
	for {
		var r *renewal
		select {
		case r = <-begun:
		case <-ctx.Done():
			return asStatus(ctx.Err())
		}
		if r == nil {
			return asStatus(ended)
		}
		select {
		case <-r.done:
		case <-ctx.Done():
			return asStatus(ctx.Err())
		}
		if r.err != nil {
			return asStatus(r.err)
		}
		answer := &pb.LeaseKeepAliveResponse{Header: l.header(r.revision), ID: r.id, TTL: r.ttl}
		if err := stream.Send(answer); err != nil {
			return err
		}
	}
}

// readRenewals begins a renewal for each request, until the stream ends or a request is refused.
func (l *leaseServer) readRenewals(stream pb.Lease_LeaseKeepAliveServer, begun chan<- *renewal) error {
	ctx := stream.Context()
	var rights renewalRights
	for {
		request, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		err = l.mayRenew(ctx, &rights, request.ID)
		r := &renewal{
			id: request.ID, revision: l.db.Revision(),
			deadline: time.Now().Add(l.renewer.leaderPatience()), done: make(chan struct{}),
		}
		switch {
		case err == nil:
			err = r.enter(ctx, l.renewer.renewals)
		case errors.Is(err, lease.ErrLeaseNotFound):
			close(r.done)
			err = nil
		}
		if err == nil {
			err = r.enter(ctx, begun)
		}
		if err != nil {
			return err
		}
	}
}

func (r *renewal) enter(ctx context.Context, queue chan<- *renewal) error {
	select {
	case queue <- r:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// mayRenew checks the caller's rights by what this member has applied. It waits for the log only
// before a refusal, and if it does not know the lease.
func (l *leaseServer) mayRenew(ctx context.Context, rights *renewalRights, id int64) error {
	if err := l.member.AwaitV3(ctx); err != nil {
		return err
	}
	found := l.db.Lessor().Find(id)
	may := func(users auth.AuthStore, who *auth.AuthInfo) error { return rights.check(users, who, found) }
	unguarded := l.db.IsOpen() && !l.db.Auth().IsAuthEnabled()
	if (found != nil || unguarded) && l.authorizer.permitted(ctx, may, nothing) == nil {
		return nil
	}
	if err := l.open(ctx); err != nil {
		return err
	}
	found = l.db.Lessor().Find(id)
	return l.authorizer.permitted(ctx, may, nothing)
}

// maxRemembered bounds the keys in a renewalRights.
const maxRemembered = 4096

// renewalRights remembers what the caller of a stream may write, until users or roles change. The
// store of users reads the database for each check, where a slow entry can hold it up.
type renewalRights struct {
	who      auth.AuthInfo
	revision uint64 // of users and roles
	root     bool
	writable map[string]bool
}

// check allows a user to renew a lease, which may be nil, if the user may write each of its keys.
func (r *renewalRights) check(users auth.AuthStore, who *auth.AuthInfo, found *lease.Lease) error {
	if err := isKnown(users, who); err != nil || found == nil || !users.IsAuthEnabled() {
		return err
	}
	if now := users.Revision(); r.writable == nil || r.who != *who || r.revision != now {
		*r = renewalRights{*who, now, isRoot(users, who) == nil, map[string]bool{}}
	}
	if r.root {
		return nil
	}
	for _, key := range found.Keys() {
		if r.writable[key] {
			continue
		}
		if err := users.IsPutPermitted(who, []byte(key)); err != nil {
			return err
		}
		if len(r.writable) == maxRemembered {
			clear(r.writable)
		}
		r.writable[key] = true
	}
	return nil
}
