package v3

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// seen collects what a watch tells until it has n events, each as text.
func seen(t *testing.T, w clientv3.WatchChan, n int) (out []string) {
	t.Helper()
	for len(out) < n {
		r, ok := <-w
		if !ok || r.Err() != nil {
			t.Fatalf("after %v: closed %v, %v", out, !ok, r.Err())
		}
		for _, e := range r.Events {
			text := fmt.Sprintf("%s %s=%s@%d", e.Type, e.Kv.Key, e.Kv.Value, e.Kv.ModRevision)
			if e.PrevKv != nil {
				text += " was " + string(e.PrevKv.Value)
			}
			out = append(out, text)
		}
	}
	return out
}

// TestWatch: watches that begin before there is a database, at the present and in the past see the same writes.
func TestWatch(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, ""))
	ctx := server.Context(t)
	early := c.Watch(ctx, "a", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	second := c.Watch(ctx, "ab", clientv3.WithCreatedNotify())
	for _, w := range []clientv3.WatchChan{early, second} {
		if r := <-w; !r.Created {
			t.Fatalf("%+v", r)
		}
	}
	if r, err := c.Get(ctx, "a", clientv3.WithPrefix()); err != nil || r.Header.Revision != 1 || r.Count != 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	for _, op := range []clientv3.Op{
		clientv3.OpPut("a", "1"), clientv3.OpPut("b", "1"), clientv3.OpPut("ab", "2"), clientv3.OpPut("a", "3"), clientv3.OpDelete("a"),
	} {
		if _, err := c.Do(ctx, op); err != nil {
			t.Fatal(err)
		}
	}
	all := []string{"PUT a=1@2", "PUT ab=2@4", "PUT a=3@5", "DELETE a=@6"}
	if got := seen(t, early, 4); !slices.Equal(got, all) {
		t.Errorf("from before the first write: %q", got)
	}
	if got := seen(t, second, 1); !slices.Equal(got, all[1:2]) {
		t.Errorf("a second watch on the stream: %q", got)
	}
	if got := seen(t, c.Watch(ctx, "a", clientv3.WithPrefix(), clientv3.WithRev(4)), 3); !slices.Equal(got, all[1:]) {
		t.Errorf("from revision 4: %q", got)
	}
	previous := c.Watch(ctx, "a", clientv3.WithRev(2), clientv3.WithPrevKV(), clientv3.WithFilterDelete())
	if got := seen(t, previous, 2); !slices.Equal(got, []string{"PUT a=1@2", "PUT a=3@5 was 1"}) {
		t.Errorf("with what was there before: %q", got)
	}
	if _, err := c.Compact(ctx, 5); err != nil {
		t.Fatal(err)
	}
	if r := <-c.Watch(ctx, "a", clientv3.WithRev(2)); r.CompactRevision != 5 || !r.Canceled {
		t.Errorf("from a revision that is compacted: %+v", r)
	}
}

// TestWatchFragments: a client that asks for it gets more than fits into one message.
func TestWatchFragments(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, ""))
	ctx := server.Context(t)
	for i := range 5 {
		if _, err := c.Put(ctx, fmt.Sprint("k", i), strings.Repeat("x", 1<<20)); err != nil {
			t.Fatal(err)
		}
	}
	if got := seen(t, c.Watch(ctx, "k", clientv3.WithPrefix(), clientv3.WithRev(2), clientv3.WithFragment()), 5); len(got) != 5 {
		t.Errorf("%d events", len(got))
	}
}

// TestProgress: a client that asks how far its watches are is told, with or without a database.
func TestProgress(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, ""))
	ctx := server.Context(t)
	w := c.Watch(ctx, "a", clientv3.WithCreatedNotify())
	<-w
	for revision := int64(1); revision < 4; revision++ {
		if err := c.RequestProgress(ctx); err != nil {
			t.Fatal(err)
		}
		if r := <-w; !r.IsProgressNotify() || r.Header.Revision != revision {
			t.Fatalf("%+v, want progress at %d", r, revision)
		}
		if _, err := c.Put(ctx, "elsewhere", ""); err != nil {
			t.Fatal(err)
		}
	}
}

// TestProgressAfterCompaction: a watch that a compaction has ended does not keep the others of its connection from hearing how far
// they are. Kubernetes asks for that before it answers from its cache.
func TestProgressAfterCompaction(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, ""))
	ctx := server.Context(t)
	for range 3 {
		if _, err := c.Put(ctx, "a", ""); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.Compact(ctx, 4); err != nil {
		t.Fatal(err)
	}
	w := c.Watch(ctx, "a", clientCreated)
	<-w
	if r := <-c.Watch(ctx, "a", clientv3.WithRev(2)); r.CompactRevision != 4 {
		t.Fatalf("%+v", r)
	}
	if err := c.RequestProgress(ctx); err != nil {
		t.Fatal(err)
	}
	if r := <-w; !r.IsProgressNotify() || r.Header.Revision != 4 {
		t.Errorf("%+v, %v", r, r.Err())
	}
}

// TestManyStreams: clients in some languages open a stream for each watch, all of them on one connection, and never another one.
func TestManyStreams(t *testing.T) {
	need.Long(t)
	t.Parallel()
	watchAndPut(t, connect(t, start(t, "", unhurried)))
}

// watchAndPut opens many streams on one connection, and puts a key beside them.
func watchAndPut(t *testing.T, c *clientv3.Client) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stuck := time.AfterFunc(patience, cancel) // bounds each step, not their sum
	defer stuck.Stop()
	for i := range 1000 {
		w, err := pb.NewWatchClient(c.ActiveConnection()).Watch(ctx)
		if err == nil {
			err = w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("a")}}})
		}
		if err == nil {
			_, err = w.Recv()
		}
		if err != nil {
			t.Fatalf("watch %d: %v", i, err)
		}
		stuck.Reset(patience)
	}
	if _, err := c.Put(ctx, "a", "1"); err != nil {
		t.Error(err)
	}
}

// TestWatchersOfOneWrite: each gets the previous value only if it has asked for it, whatever the
// sizes of both values are.
func TestWatchersOfOneWrite(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, ""))
	ctx := server.Context(t)
	must.Return(t)(c.Put(ctx, "k", "first"))
	var watches []clientv3.WatchChan
	for i := range 4 {
		options := []clientv3.OpOption{clientCreated}
		if i%2 == 1 {
			options = append(options, clientv3.WithPrevKV())
		}
		watches = append(watches, c.Watch(ctx, "k", options...))
		<-watches[i]
	}
	was := "first"
	for n, value := range []string{"small", strings.Repeat("large", 8000), "after", ""} {
		op, event := clientv3.OpPut("k", value), fmt.Sprintf("PUT k=%s@%d", value, n+3)
		if value == "" {
			op, event = clientv3.OpDelete("k"), fmt.Sprintf("DELETE k=@%d", n+3)
		}
		must.Return(t)(c.Do(ctx, op))
		for i, w := range watches {
			if got, want := seen(t, w, 1)[0], event+[]string{"", " was " + was}[i%2]; got != want {
				t.Errorf("watch %d: %.40q, want %.40q", i, got, want)
			}
		}
		was = value
	}
}

// TestWatchBeginsAfterItsHeader: a watch without a revision lacks no event, although its key is
// written while it is created.
func TestWatchBeginsAfterItsHeader(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, ""))
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	for range 16 {
		server.Repeat(t, 0, func(int) { _, _ = c.Put(ctx, "k", "") }) // without puts, the watches time out
	}
	// The server takes a while for so many filters, after it has read the header's revision.
	create := &pb.WatchCreateRequest{Key: []byte("k"),
		Filters: slices.Repeat([]pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NODELETE}, 500_000)}
	for range 10 {
		ctx, cancel := context.WithCancel(ctx)
		stream, err := pb.NewWatchClient(c.ActiveConnection()).Watch(ctx)
		must.Succeed(t, err)
		must.Succeed(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}))
		created, err := stream.Recv()
		must.Succeed(t, err)
		first, err := stream.Recv()
		must.Succeed(t, err)
		cancel()
		if at, got := created.Header.Revision, first.Events[0].Kv.ModRevision; got != at+1 {
			t.Fatalf("a watch is created at revision %d, and its first event has %d", at, got)
		}
	}
}
