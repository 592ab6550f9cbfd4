package v3

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/lease"

	"pando/internal/wait"
)

// readAhead bounds the requests of one stream that have been read and not answered.
const readAhead = 512

// renewalStream is shared by the goroutine that reads a stream and the handler that answers on it.
type renewalStream struct {
	pb.Lease_LeaseKeepAliveServer
	begun      chan *renewal // the reader closes it
	unanswered atomic.Int32  // renewals in begun or with the handler
	// direct is held while the reader sends an answer itself. The handler takes it for good when it
	// returns, because nothing may be sent after that.
	direct sync.Mutex
}

// LeaseKeepAlive renews leases for as long as the client asks. A TTL of 0 says that there is no such
// lease. A client renews all its leases on one stream, so requests do not wait for the answers
// before them. The answers keep their order.
func (l *leaseServer) LeaseKeepAlive(from pb.Lease_LeaseKeepAliveServer) error {
	stream := &renewalStream{Lease_LeaseKeepAliveServer: from, begun: make(chan *renewal, readAhead)}
	defer stream.direct.Lock()
	ctx := stream.Context()
	var ended error  // set before begun is closed
	l.wg.Go(func() { // the stream ends when this method returns
		defer close(stream.begun)
		ended = l.readRenewals(stream)
	})
	for {
		var r *renewal
		select {
		case r = <-stream.begun:
		case <-ctx.Done():
			return asStatus(ctx.Err())
		}
		if r == nil {
			return asStatus(ended)
		}
		if !wait.For(ctx, r.done) {
			return asStatus(ctx.Err())
		}
		if r.err != nil {
			return asStatus(r.err)
		}
		if err := l.answerRenewal(stream, r); err != nil {
			return err
		}
		stream.unanswered.Add(-1)
	}
}

func (l *leaseServer) answerRenewal(stream *renewalStream, r *renewal) error {
	return stream.Send(&pb.LeaseKeepAliveResponse{Header: l.header(r.revision), ID: r.id, TTL: r.ttl})
}

// readRenewals begins a renewal for each request, until the stream ends or a request is refused.
func (l *leaseServer) readRenewals(stream *renewalStream) error {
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
		r := &renewal{id: request.ID, revision: l.db.Revision()}
		switch {
		case err == nil:
			err = l.renew(ctx, stream, r)
		case errors.Is(err, lease.ErrLeaseNotFound):
			err = stream.expect(ctx, r)
			close(r.done)
		}
		if err != nil {
			return err
		}
	}
}

// renew passes a renewal to the renewer. A cluster's only member has no quorum to wait for, so it
// answers right away, unless earlier answers are due.
func (l *leaseServer) renew(ctx context.Context, stream *renewalStream, r *renewal) error {
	if stream.unanswered.Load() == 0 && l.renewer.primary.renewAlone(r) && stream.direct.TryLock() {
		defer stream.direct.Unlock()
		return l.answerRenewal(stream, r)
	}
	if err := stream.expect(ctx, r); err != nil {
		return err
	}
	r.deadline = time.Now().Add(l.renewer.leaderPatience())
	return r.enter(ctx, l.renewer.renewals)
}

// expect has the handler answer a renewal when it is done.
func (s *renewalStream) expect(ctx context.Context, r *renewal) error {
	r.done = make(chan struct{})
	s.unanswered.Add(1)
	return r.enter(ctx, s.begun)
}

func (r *renewal) enter(ctx context.Context, queue chan<- *renewal) error {
	if !wait.Send(ctx, queue, r) {
		return ctx.Err()
	}
	return nil
}

// mayRenew checks the caller's rights by what this member has applied. It waits for the log only
// before a refusal, and if it does not know the lease.
func (l *leaseServer) mayRenew(ctx context.Context, rights *renewalRights, id int64) error {
	if err := l.member.AwaitV3(ctx); err != nil {
		return err
	}
	if l.db.IsOpen() && !l.db.Auth().IsAuthEnabled() {
		return nil
	}
	found := l.db.Lessor().Find(id)
	may := func(users auth.AuthStore, who *auth.AuthInfo) error { return rights.check(users, who, found) }
	if found != nil && l.authorizer.permitted(ctx, may, nothing) == nil {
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
