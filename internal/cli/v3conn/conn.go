// Package v3conn carries gRPC calls to a cluster by the rules of package client: endpoints are tried
// in order, the one that answered last comes first, and a write whose outcome is unknown is never
// sent again. It logs in when the configuration has a name.
//
// etcd's own library balances over all endpoints and waits for a connection until its context ends.
// A command line has to say at once which endpoint failed, and why.
//
// Errors are those of package client. A refusal also matches its error of package rpctypes.
package v3conn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"pando/client"
	"pando/internal/network/endpoint"
	"pando/internal/network/endpoint/identity"
	"pando/internal/wait"
)

const (
	// slowTimeout is added to the timeout of a call with the option Slow.
	slowTimeout = 20 * time.Second
	// electionPause separates two rounds through the endpoints while there is no leader.
	electionPause = 100 * time.Millisecond
)

// Conn implements grpc.ClientConnInterface. Any goroutine may use it.
type Conn struct {
	cfg     client.Config
	served  atomic.Bool         // a call has succeeded at any of the endpoints
	gateway *endpoint.Transport // if any, carries the calls in the place of gRPC

	mu        sync.Mutex
	endpoints []*link // replaced, never changed in place
}

// New takes the configuration of a client.Client. It connects at the first call.
func New(cfg client.Config) (*Conn, error) {
	c := &Conn{cfg: cfg}
	for _, url := range cfg.Endpoints {
		if err := c.add(cfg, url, nil); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	return c, nil
}

func (c *Conn) add(cfg client.Config, url string, spare *identity.Spare) error {
	e, err := newLink(cfg, url)
	if err != nil {
		return err
	}
	e.owner, e.spare = c, spare
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endpoints = append(slices.Clip(c.endpoints), e)
	return nil
}

func (c *Conn) list() []*link {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.endpoints
}

// prefer moves an endpoint to the front.
func (c *Conn) prefer(e *link) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.Index(c.endpoints, e); i > 0 {
		c.endpoints = slices.Concat(c.endpoints[i:i+1], c.endpoints[:i], c.endpoints[i+1:])
	}
}

// Close ends all connections.
func (c *Conn) Close() (err error) {
	for _, e := range c.list() {
		err = errors.Join(err, e.conn.Close())
	}
	if c.gateway != nil {
		c.gateway.CloseIdleConnections()
	}
	return err
}

// Sync adds the URLs that the members advertise, behind the given ones. It is called once, and
// keeps the rules of client.Client.Sync.
func (c *Conn) Sync(ctx context.Context) error {
	members, err := pb.NewClusterClient(c).MemberList(ctx, &pb.MemberListRequest{})
	if client.IsRefusal(err) && !errors.Is(err, rpctypes.ErrAuthFailed) {
		return nil // the command itself may still be allowed
	}
	if err != nil {
		return err
	}
	first := c.list()[0]
	list := identity.List{From: first.url, Cluster: hex(members.Header.GetClusterId()), Members: len(members.Members)}
	for _, m := range members.Members {
		list.URLs = append(list.URLs, m.ClientURLs...)
	}
	for _, spare := range list.Spares(ctx, c.cfg.Endpoints, Identify(first.cfg)) {
		_ = c.add(first.cfg, spare.URL, spare) // the others serve without an unusable one
	}
	return nil
}

// Slow is the option of a call that has more time to answer: it is about many keys, or hashes a password.
type Slow struct{ grpc.EmptyCallOption }

// call is one request on its way through the endpoints.
type call struct {
	method         string
	request, reply any
	options        []grpc.CallOption
}

// repeatable reports whether a request does no harm when it is carried out twice.
func (c *call) repeatable() bool {
	switch r := c.request.(type) {
	case *pb.TxnRequest:
		writes := func(op *pb.RequestOp) bool { return op.GetRequestRange() == nil }
		return !slices.ContainsFunc(r.Success, writes) && !slices.ContainsFunc(r.Failure, writes)
	case *pb.RangeRequest, *pb.MemberListRequest, *pb.LeaseTimeToLiveRequest, *pb.AuthenticateRequest,
		*pb.LeaseGrantRequest, // a spare lease expires
		*pb.AuthStatusRequest,
		*pb.AuthUserGetRequest, *pb.AuthUserListRequest, *pb.AuthRoleGetRequest, *pb.AuthRoleListRequest:
		return true
	}
	return false
}

// key returns the key or directory that the request is about, or "" if there are several.
func (c *call) key() (key string) {
	switch r := c.request.(type) {
	case interface{ GetKey() []byte }:
		return string(r.GetKey())
	case *pb.TxnRequest:
		for _, op := range slices.Backward(r.Success) {
			next := cmp.Or(string(op.GetRequestPut().GetKey()), string(op.GetRequestDeleteRange().GetKey()),
				string(op.GetRequestRange().GetKey()))
			key = cmp.Or(key, next)
			if next != key && next != key+"/" {
				return ""
			}
		}
	}
	return key
}

// needsLeader is false for what a member answers from its own state.
func (c *call) needsLeader() bool {
	switch r := c.request.(type) {
	case *pb.RangeRequest:
		return !r.Serializable
	case *pb.MemberListRequest:
		return false
	}
	return true
}

// requireLeader makes a member without a leader refuse at once, so that the next one is asked.
func requireLeader(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx,
		rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
}

// Invoke implements grpc.ClientConnInterface. It waits for an election as long as for an answer.
func (c *Conn) Invoke(ctx context.Context, method string, request, reply any, o ...grpc.CallOption) error {
	one := &call{method, request, reply, o}
	for end := time.Now().Add(c.cfg.Timeout); ; {
		err := c.each(ctx, func(e *link) error { return e.invoke(ctx, one) })
		if refused, ok := errors.AsType[*refusal](err); ok && refused.Is(rpctypes.ErrPermissionDenied) {
			refused.key = one.key()
		}
		if !Unavailable(err) || !errors.Is(err, rpctypes.ErrNoLeader) || time.Now().After(end) {
			return err
		}
		if !wait.Sleep(ctx, electionPause) {
			return context.Cause(ctx)
		}
	}
}

// NewStream implements grpc.ClientConnInterface. The stream ends when its member loses the leader.
// The caller passes its errors to StreamError.
func (c *Conn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string,
	o ...grpc.CallOption) (stream grpc.ClientStream, err error) {
	err = c.each(ctx, func(e *link) (err error) {
		stream, err = e.openStream(ctx, desc, method, o)
		return err
	})
	return stream, err
}

// each tries one endpoint after the other until one has answered. A refusal for lack of room counts
// only if no other endpoint answers, because the cause may be that member's own disk.
func (c *Conn) each(ctx context.Context, try func(*link) error) error {
	var failures []error
	var noRoom error
	for _, e := range c.list() {
		if err := e.spare.Admit(ctx); err != nil && ctx.Err() != nil {
			return context.Cause(ctx)
		} else if err != nil {
			failures = append(failures, err)
			continue
		}
		err := try(e)
		failed, ok := errors.AsType[*failure](err)
		if ok && failed.final {
			e.spare.Failed()
			err = fmt.Errorf("%w: %w", client.ErrUnknownOutcome, err)
			return endpoint.MarkInDoubt(ctx, cmp.Or(context.Cause(ctx), err))
		}
		if err != nil && ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if lacksRoom(err) {
			noRoom = err
			continue
		}
		if !ok {
			c.prefer(e)
			return err
		}
		e.spare.Failed()
		failures = append(failures, err)
	}
	if noRoom != nil {
		return noRoom
	}
	return &client.UnavailableError{Failures: failures}
}
