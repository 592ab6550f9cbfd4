//go:build long

package v3

import (
	"context"
	"fmt"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// The watches of a client that does not read are paused, whether they are live or are catching up on
// many revisions. The client misses nothing, and a report of progress does not overtake its events.
func TestASuspendedWatcherMissesNothing(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		flag string
		past int // events from before the watches
	}{
		{"--memory-limit=256", 0},
		{"--memory-limit=256", 10},
		{"--memory-limit=40", 0}, // no room for a whole batch
	} {
		suspendWatcher(t, start(t, "", unhurried, c.flag, "--max-client-memory=32"), c.past)
	}
}

func suspendWatcher(t *testing.T, s *server.Server, past int) {
	const watches, events = 4, 30
	client, mebibyte := connect(t, s), strings.Repeat("v", 1<<20)
	fill := func(n int) {
		for i := range n {
			_, err := client.Put(server.Context(t), fmt.Sprintf("big/%03d", i), mebibyte)
			must.Succeed(t, err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	conn := content.Dial(t, s.Endpoint, nil, grpc.WithStaticStreamWindowSize(1<<16))
	fill(past)
	stream, err := pb.NewWatchClient(conn).Watch(ctx, grpc.MaxCallRecvMsgSize(1<<30))
	must.Succeed(t, err)
	var seen [watches]int64
	receive := func() *pb.WatchResponse {
		r, err := stream.Recv()
		must.Succeed(t, err)
		for _, e := range r.Events {
			seen[r.WatchId]++
			if e.Kv.ModRevision != 1+seen[r.WatchId] {
				t.Fatalf("event %d of watch %d has revision %d", seen[r.WatchId], r.WatchId, e.Kv.ModRevision)
			}
		}
		return r
	}
	create := &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("big/"), RangeEnd: []byte("big0"), StartRevision: 2},
	}
	for range watches {
		must.Succeed(t, stream.Send(&pb.WatchRequest{RequestUnion: create}))
	}
	for created := 0; created < watches; {
		if receive().Created {
			created++
		}
	}
	fill(events - past)
	server.Until(t, "the watches are paused", func() bool {
		return server.Metric(t, s.Endpoint, "etcd_debugging_mvcc_watcher_total") == 0
	})
	progress := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{}}
	for more := true; more; {
		must.Succeed(t, stream.Send(progress))
		more = len(receive().Events) > 0
	}
	if seen != [watches]int64{events, events, events, events} {
		t.Error("progress was reported after so many events:", seen)
	}
}
