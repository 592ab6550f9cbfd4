package replica

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// oneLease is a cluster with a single lease. A real lease is due for too short a time to test.
type oneLease struct {
	pb.UnimplementedLeaseServer
	ttl     int64
	due     atomic.Bool // its time is over, but it has not been revoked yet
	revoked atomic.Bool
}

func (l *oneLease) LeaseTimeToLive(context.Context, *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	if l.due.Load() {
		return &pb.LeaseTimeToLiveResponse{TTL: -1, GrantedTTL: l.ttl}, nil
	}
	return &pb.LeaseTimeToLiveResponse{TTL: l.ttl, GrantedTTL: l.ttl}, nil
}

func (l *oneLease) LeaseGrant(context.Context, *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	return nil, rpctypes.ErrGRPCLeaseExist
}

func (l *oneLease) LeaseRevoke(context.Context, *pb.LeaseRevokeRequest) (*pb.LeaseRevokeResponse, error) {
	l.revoked.Store(true)
	return &pb.LeaseRevokeResponse{}, nil
}

func (l *oneLease) LeaseKeepAlive(stream pb.Lease_LeaseKeepAliveServer) error {
	if l.due.Load() {
		return stream.Send(&pb.LeaseKeepAliveResponse{})
	}
	return stream.Send(&pb.LeaseKeepAliveResponse{TTL: l.ttl})
}

func (l *oneLease) serve(t *testing.T) *keyspace.V3 {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	rpc := grpc.NewServer()
	pb.RegisterLeaseServer(rpc, l)
	var serving sync.WaitGroup
	serving.Go(func() { _ = rpc.Serve(listener) }) // a failure shows in the calls
	t.Cleanup(func() { rpc.Stop(); serving.Wait() })
	space, err := keyspace.NewV3(client.Config{Endpoints: []string{"http://" + listener.Addr().String()}, Timeout: server.Patience}, func(string) {})
	must.Succeed(t, err)
	t.Cleanup(func() { space.Close() })
	return space
}

// track returns a replica that has looked at the lease once.
func track(t *testing.T, original, copied *oneLease) Replica {
	r := New(copied.serve(t), Mirror{Source: original.serve(t), From: "/", To: "/"})
	must.Succeed(t, r.Track(t.Context(), &client.Node{Key: "/k", Lease: 7}))
	return r
}

// The copy ends with its keys, and another mirror grants it again before this one looks.
func TestACopyThatWasDueIsComparedAgain(t *testing.T) {
	original, copied := &oneLease{ttl: 3599}, &oneLease{ttl: 3600}
	copied.due.Store(true)
	r := track(t, original, copied)
	copied.due.Store(false)
	if err := r.Refresh(t.Context()); !errors.Is(err, keyspace.ErrGap) {
		t.Errorf("got %v, want a gap", err)
	}
}

// A new leader gives a due lease its whole TTL again, and no event says so.
func TestACopyStaysWhileItsOriginalIsOnlyDue(t *testing.T) {
	original, copied := &oneLease{ttl: 1}, &oneLease{ttl: 2} // so short that each refresh looks at it
	r := track(t, original, copied)
	original.due.Store(true)
	if err := r.Refresh(t.Context()); copied.revoked.Load() {
		t.Errorf("the copy was revoked; the refresh returned %v", err)
	}
}
