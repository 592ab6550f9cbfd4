//go:build long

package v3

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc/metadata"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// Each stream has a token of its own, so that no stream keeps another stream's token alive.
func TestOpenStreamsKeepTheirTokens(t *testing.T) {
	t.Parallel()
	const ttl = 6 * time.Second // a busy machine may stall the server for seconds
	s := start(t, t.TempDir(), cheap, "--auth-token-ttl="+ttl.String())
	c := connect(t, s)
	protect(t, c)
	root, conn, ctx := as(t, s, "root"), c.ActiveConnection(), t.Context()
	must.Return(t)(root.UserAdd(ctx, "bob", "bobpw"))
	must.Return(t)(root.UserGrantRole(ctx, "bob", "app"))
	logIn := func(user string) context.Context {
		r, err := c.Authenticate(ctx, user, user+"pw")
		must.Succeed(t, err)
		return metadata.AppendToOutgoingContext(ctx, "token", r.Token)
	}
	grant := func() int64 {
		lease, err := root.Grant(ctx, 3600)
		must.Succeed(t, err)
		return int64(lease.ID)
	}

	watchAsAnn, watchAsBob := openWatches(t, s, logIn("ann")), openWatches(t, s, logIn("bob"))
	formerStream := logIn("ann")
	brief, closeStream := context.WithCancel(formerStream)
	openWatches(t, s, brief)
	closeStream()
	renewals, err := pb.NewLeaseClient(conn).LeaseKeepAlive(logIn("ann"))
	must.Succeed(t, err)
	locks, first, second := v3lockpb.NewLockClient(conn), grant(), grant()
	held, err := locks.Lock(logIn("ann"), &v3lockpb.LockRequest{Name: []byte("a/lock"), Lease: first})
	must.Succeed(t, err)
	waiter, turn := logIn("ann"), make(chan error, 1)
	go func() {
		_, err := locks.Lock(waiter, &v3lockpb.LockRequest{Name: []byte("a/lock"), Lease: second})
		turn <- err
	}()

	timing.Hold(2 * ttl)
	watchAsAnn("a/2", "")
	watchAsBob("b", "permission denied")
	must.Succeed(t, renewals.Send(&pb.LeaseKeepAliveRequest{ID: first}))
	must.Return(t)(renewals.Recv())
	must.Return(t)(root.Delete(ctx, string(held.Key)))
	must.Succeed(t, <-turn)
	_, err = pb.NewKVClient(conn).Range(formerStream, &pb.RangeRequest{Key: []byte("a/1")})
	if !errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) {
		t.Errorf("the token of a closed stream: %v", err)
	}

	must.Return(t)(root.UserChangePassword(ctx, "ann", "new"))
	watchAsAnn("a/3", "invalid auth token")
	must.Return(t)(root.UserDelete(ctx, "bob"))
	watchAsBob("a/3", "invalid auth token")
}

// openWatches opens a stream with one watch. add creates another watch, and checks its refusal, if any.
func openWatches(t *testing.T, s *server.Server, ctx context.Context) (add func(key, refusal string)) {
	stream, err := pb.NewWatchClient(connect(t, s).ActiveConnection()).Watch(ctx)
	must.Succeed(t, err)
	add = func(key, refusal string) {
		t.Helper()
		create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte(key)}}
		must.Succeed(t, stream.Send(&pb.WatchRequest{RequestUnion: create}))
		r, err := stream.Recv()
		must.Succeed(t, err)
		if r.Canceled != (refusal != "") || !strings.Contains(r.CancelReason, refusal) {
			t.Errorf("a watch of %s: %v", key, r)
		}
	}
	add("a/1", "")
	return add
}
