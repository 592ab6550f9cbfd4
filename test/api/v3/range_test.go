package v3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// slowReader has windows that do not grow, so the server is never far ahead of it.
func slowReader(t *testing.T, s *server.Server) pb.KVClient {
	return pb.NewKVClient(content.Dial(t, s.Endpoint, nil, grpc.WithStaticStreamWindowSize(64<<10),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64<<20))))
}

// streamed merges the parts of a range. It calls afterFirst when it has read one.
func streamed(ctx context.Context, kv pb.KVClient, r *pb.RangeRequest, afterFirst func()) (*pb.RangeResponse, error) {
	stream, err := kv.RangeStream(ctx, r, grpc.MaxCallRecvMsgSize(2<<20))
	all := &pb.RangeResponse{}
	for err == nil {
		var part *pb.RangeStreamResponse
		if part, err = stream.Recv(); err == nil {
			proto.Merge(all, part.RangeResponse)
			afterFirst()
			afterFirst = func() {}
		}
	}
	if err == io.EOF {
		err = nil
	}
	return all, err
}

func TestRangeStream(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := start(t, "")
	c, kv, ctx, ok := connect(t, s), slowReader(t, s), t.Context(), must.Return(t)
	same := func(r *pb.RangeRequest, afterFirst func()) {
		t.Helper()
		want, wantErr := kv.Range(ctx, r)
		got, err := streamed(ctx, kv, r, afterFirst)
		if !errors.Is(err, wantErr) || err == nil && !proto.Equal(got, want) {
			t.Fatalf("%v: %d of %d keys, %v; want %d of %d, %v", r, len(got.Kvs), got.Count, err,
				len(want.GetKvs()), want.GetCount(), wantErr)
		}
	}
	all := &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")}
	same(all, func() {}) // there is no database yet
	for i := range 24 {
		ok(c.Put(ctx, fmt.Sprint("k", 10+i), strings.Repeat("x", 256<<10)))
	}
	for _, r := range []*pb.RangeRequest{
		{Limit: -1, KeysOnly: true}, {CountOnly: true, Limit: 1}, {Limit: 3}, {Limit: 4}, {Limit: 5}, {Limit: 24},
		{Revision: 9}, {Revision: 1000}, {SortTarget: pb.RangeRequest_VALUE, Limit: 3},
	} {
		for _, r.RangeEnd = range [][]byte{nil, {0}, []byte("k14")} {
			r.Key = []byte("k10")
			same(r, func() {})
		}
	}
	same(all, func() { ok(c.Delete(ctx, "k33")) })
	_, err := streamed(ctx, kv, all, func() {
		put, err := c.Put(ctx, "later", "")
		ok(nil, err)
		ok(c.Compact(ctx, put.Header.Revision))
	})
	if !errors.Is(err, rpctypes.ErrGRPCCompacted) {
		t.Errorf("with a compaction: %v", err)
	}
	all.SortOrder = pb.RangeRequest_DESCEND
	if _, err := streamed(ctx, kv, all, nil); status.Code(err) != codes.Unimplemented {
		t.Errorf("in descending order: %v", err)
	}
	all.SortOrder = pb.RangeRequest_NONE
	_, err = streamed(ctx, kv, all, func() {
		ok(c.UserAddWithOptions(ctx, "root", "", &clientv3.UserAddOptions{NoPassword: true}))
		ok(c.UserGrantRole(ctx, "root", "root"))
		ok(c.AuthEnable(ctx))
	})
	if !errors.Is(err, rpctypes.ErrGRPCUserEmpty) {
		t.Errorf("when passwords are switched on: %v", err)
	}
}

// TestKeysOnlyNamesTheLease: so it does in etcd 3.5, on each way of reading.
func TestKeysOnlyNamesTheLease(t *testing.T) {
	t.Parallel()
	c, ctx, ok := connect(t, start(t, "")), t.Context(), must.Return(t)
	lease, err := c.Grant(ctx, 1000)
	ok(nil, err)
	ok(c.Put(ctx, "k", "v", clientv3.WithLease(lease.ID)))
	for _, get := range []clientv3.Op{
		clientv3.OpGet("k", clientv3.WithKeysOnly()), clientv3.OpGet("k", clientv3.WithKeysOnly(), clientv3.WithPrefix()),
	} {
		alone, err := c.Do(ctx, get)
		ok(nil, err)
		found := alone.Get().Kvs
		for _, ops := range [][]clientv3.Op{{get}, {get, clientv3.OpPut("other", "")}} {
			r, err := c.Txn(ctx).Then(ops...).Commit()
			ok(nil, err)
			found = append(found, r.Responses[0].GetResponseRange().Kvs...)
		}
		for i := range 3 {
			if kv := found[i]; kv.Lease != int64(lease.ID) || kv.Value != nil {
				t.Errorf("read %d: %v", i, kv)
			}
		}
	}
}

func TestHashShowsTheLastPut(t *testing.T) {
	t.Parallel()
	c, ctx, ok := connect(t, start(t, "")), t.Context(), must.Return(t)
	hashes := map[uint32]bool{}
	for range 5 {
		ok(c.Put(ctx, "k", "v"))
		r, err := pb.NewMaintenanceClient(c.ActiveConnection()).Hash(ctx, &pb.HashRequest{})
		ok(nil, err)
		hashes[r.Hash] = true
	}
	if len(hashes) != 5 {
		t.Errorf("five states have the hashes %v", hashes)
	}
}

// TestWatchBeforeTheFirstWrite: it hears of its progress, and its events stop counting as pending.
func TestWatchBeforeTheFirstWrite(t *testing.T) {
	t.Parallel()
	s := start(t, "", "--experimental-watch-progress-notify-interval=200ms")
	c := connect(t, s)
	ctx := server.Context(t)
	w := c.Watch(ctx, "k", clientv3.WithProgressNotify())
	if r := <-w; !r.IsProgressNotify() || r.Header.Revision != 1 {
		t.Fatalf("%+v", r)
	}
	must.Return(t)(c.Put(ctx, "k", "v"))
	seen(t, w, 1)
	server.Until(t, "no event is pending", func() bool {
		return strings.Contains(string(server.Do(t, s.Endpoint, "GET", "/metrics").Body), "\netcd_debugging_mvcc_pending_events_total 0\n")
	})
}

// TestListsBesideCompactions: a list of the latest revision is whole, whatever overtakes it.
func TestListsBesideCompactions(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := start(t, "")
	c, ok := connect(t, s), must.Return(t)
	const keys = 1280
	for first := 0; first < keys; first += 128 {
		var puts []clientv3.Op
		for i := range 128 {
			puts = append(puts, clientv3.OpPut(fmt.Sprint("k", first+i), "v"))
		}
		ok(c.Txn(t.Context()).Then(puts...).Commit())
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	var listers sync.WaitGroup
	defer listers.Wait()
	defer cancel()
	for range 2 {
		listers.Go(func() {
			for ctx.Err() == nil {
				r, err := c.Get(ctx, "k", clientv3.WithPrefix())
				if ctx.Err() == nil && (err != nil || len(r.Kvs) != keys || r.Count != keys) {
					t.Errorf("a list is not whole: %v", err)
					return
				}
			}
		})
	}
	for range 10 {
		put, err := c.Put(ctx, "k0", "again")
		ok(nil, err)
		ok(c.Compact(ctx, put.Header.Revision))
		ok(c.Defragment(ctx, s.Endpoint))
	}
}
