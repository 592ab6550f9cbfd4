package v3

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/zap"
	"google.golang.org/grpc/encoding"

	"pando/internal/api/grpcserver"
	"pando/internal/security/access"
	"pando/internal/security/budget"
	"pando/internal/v3db"
	"pando/internal/wait"
	"pando/raft"
	"pando/store"
	"pando/store/quota"
	"pando/store/share"
	"pando/test/harness/must"
	"pando/test/harness/seeds"
)

// openMember is a member that serves.
type openMember struct{ Member }

func (openMember) AwaitV3(context.Context) error { return nil }
func (openMember) Status() raft.Status           { return raft.Status{} }

// keyChange is an event without its value.
type keyChange struct {
	revision int64
	key      string
}

// watchedKeys is a database on so small a machine that most transactions are withheld from mvcc.
type watchedKeys struct {
	t       *testing.T
	random  *rand.Rand
	db      *v3db.Database
	client  pb.WatchClient
	changes []keyChange
}

func newWatchedKeys(t *testing.T, random *rand.Rand) *watchedKeys {
	v2, o := store.New(store.Options{}), Options{Logger: zap.NewNop(), ProgressInterval: 70 * time.Millisecond}
	d := v3db.New(filepath.Join(t.TempDir(), "db"), share.New(v2),
		v3db.Options{Store: v2, Account: quota.NewAccount(v2, 4<<20), Logger: o.Logger})
	t.Cleanup(func() { d.Close() })
	o.Guard, o.Budget = access.New(access.Options{V3: d.Users()}), budget.New(budget.Options{Data: d.Size})
	must.Succeed(t, d.Begin(0, 4, false))
	must.Succeed(t, d.Open(5, 1))
	c := &core{member: openMember{}, db: d, reader: v3db.NewReader(d), options: o, log: o.Logger}
	who := &callers{core: c}
	rpc := grpcserver.New(grpcserver.Options{
		Budget: o.Budget, MessageBytes: o.messageBytes(), Codec: encoding.GetCodecV2("proto"),
		Sent: func(int) {}, Received: func(int) {},
	})
	pb.RegisterWatchServer(rpc, &watchServer{service: service{core: c, callers: who, authorizer: &authorizer{c, who, nil}}})
	rpc.Start()
	t.Cleanup(func() {
		rpc.Stop()
		synctest.Wait()
	})
	return &watchedKeys{t: t, random: random, db: d, client: pb.NewWatchClient(rpc.Inside())}
}

const watchedNames = 30

func watchedName(n int) []byte { return fmt.Appendf(nil, "%02d", n) }

// write puts one key or several in a revision.
func (k *watchedKeys) write() {
	txn, revision := &pb.TxnRequest{}, k.db.Revision()+1
	for _, n := range k.random.Perm(watchedNames)[:[]int{1, 1, 2, 4, 20}[k.random.IntN(5)]] {
		put := &pb.PutRequest{Key: watchedName(n), Value: make([]byte, k.random.IntN(2)*2000)}
		txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
		k.changes = append(k.changes, keyChange{revision, string(put.Key)})
	}
	applyAt(k.t, k.db, k.db.Applied()+1, &pb.InternalRaftRequest{Txn: txn})
}

// follower is what the client of one watch has seen.
type follower struct {
	request *pb.WatchCreateRequest
	seen    []keyChange
	told    int64 // it has been told that it has all events up to this revision
}

// follow opens a stream with some watches. Its client pauses after each response.
func (k *watchedKeys) follow(watches int, pause time.Duration) []*follower {
	stream, err := k.client.Watch(k.t.Context())
	must.Succeed(k.t, err)
	all := make([]*follower, watches)
	for id := range all {
		first := k.random.IntN(watchedNames)
		r := &pb.WatchCreateRequest{
			Key: watchedName(first), RangeEnd: watchedName(first + 1 + k.random.IntN(10)), ProgressNotify: true,
			StartRevision: k.random.Int64N(2) * k.random.Int64N(k.db.Revision()+5),
		}
		if k.random.IntN(4) == 0 {
			r.RangeEnd = nil
		}
		all[id] = &follower{request: r, told: r.StartRevision - 1}
	}
	go func() {
		for _, f := range all {
			_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: f.request}})
		}
		for stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{}}) == nil {
			wait.Sleep(k.t.Context(), time.Second)
		}
	}()
	go func() {
		for r, err := stream.Recv(); err == nil; r, err = stream.Recv() {
			k.receive(all, r)
			if len(r.Events) > 0 {
				time.Sleep(pause)
			}
		}
	}()
	return all
}

func (k *watchedKeys) receive(all []*follower, r *pb.WatchResponse) {
	if r.WatchId != noWatcher {
		all = all[r.WatchId:][:1]
	}
	for _, f := range all {
		if r.Created && f.request.StartRevision == 0 {
			f.request = &pb.WatchCreateRequest{Key: f.request.Key, RangeEnd: f.request.RangeEnd, StartRevision: r.Header.Revision + 1}
			f.told = r.Header.Revision
		}
		if !r.Created && len(r.Events) == 0 && f.told >= 0 {
			f.told = max(f.told, r.Header.Revision)
		}
		for _, e := range r.Events {
			if e.Kv.ModRevision <= f.told {
				k.t.Errorf("an event of revision %d follows the progress to %d", e.Kv.ModRevision, f.told)
			}
			f.seen = append(f.seen, keyChange{e.Kv.ModRevision, string(e.Kv.Key)})
		}
	}
}

// wants reports whether a change belongs to the watch.
func (f *follower) wants(c keyChange) bool {
	key, end := string(f.request.Key), string(f.request.RangeEnd)
	return c.revision >= f.request.StartRevision && (c.key == key || (c.key > key && c.key < end))
}

// Each watch gets each of its events once, in order, and before any report of progress beyond it.
func TestWithheldChangesReachTheirWatches(t *testing.T) {
	random := seeds.Rand(t)
	synctest.Test(t, func(t *testing.T) {
		k := newWatchedKeys(t, random)
		cursor := k.db.Fanout().Follow()
		var all []*follower
		for _, watches := range []int{3, 10, 1, 140} {
			all = append(all, k.follow(watches, time.Duration(random.IntN(2))*time.Millisecond)...)
			for range 25 {
				k.write()
				time.Sleep(time.Duration(random.IntN(4)/3*random.IntN(150)) * time.Millisecond)
			}
		}
		time.Sleep(8 * time.Second)
		synctest.Wait()
		for _, f := range all {
			want := slices.DeleteFunc(slices.Clone(k.changes), func(c keyChange) bool { return !f.wants(c) })
			if !slices.Equal(f.seen, want) {
				t.Fatalf("the watch %v has seen\n%v, want\n%v", f.request, f.seen, want)
			}
			if f.told < k.db.Revision() {
				t.Fatalf("the watch %v was told of progress to %d, want %d", f.request, f.told, k.db.Revision())
			}
		}
		if cursor.Next() == nil {
			t.Error("nothing was withheld")
		}
	})
}

// A catch-up that is withheld makes the other watches of the member read the history too. A watch
// that begins long ago must not cause that.
func TestOldWatchDisturbsNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newWatchedKeys(t, nil)
		cursor := k.db.Fanout().Follow()
		const puts = 800
		for range puts {
			applyAt(t, k.db, k.db.Applied()+1, &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: watchedName(0)}})
		}
		stream, err := k.client.Watch(t.Context())
		must.Succeed(t, err)
		old := &pb.WatchCreateRequest{Key: watchedName(0), StartRevision: v3db.FirstRevision}
		must.Succeed(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: old}}))
		for seen := 0; seen < puts; {
			r, err := stream.Recv()
			must.Succeed(t, err)
			seen += len(r.Events)
		}
		if cursor.Next() != nil {
			t.Error("changes were withheld")
		}
	})
}
