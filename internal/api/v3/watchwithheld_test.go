package v3

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/zap"
	"google.golang.org/grpc/encoding"
	"google.golang.org/protobuf/proto"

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
	path    string // of its file
	client  pb.WatchClient
	changes []keyChange

	valueBytes   int       // of every second put
	stalledUntil time.Time // the clients read no more than one event before
}

func newWatchedKeys(t *testing.T, random *rand.Rand) *watchedKeys {
	v2, o := store.New(store.Options{}), Options{Logger: zap.NewNop(), ProgressInterval: 70 * time.Millisecond}
	path := filepath.Join(t.TempDir(), "db")
	d := v3db.New(path, share.New(v2),
		v3db.Options{Store: v2, Account: quota.NewAccount(v2, 4<<20), Logger: o.Logger})
	t.Cleanup(func() { d.Close() })
	o.Guard, o.Budget = access.New(access.Options{V3: d.Users()}), budget.New(budget.Options{Data: d.Size})
	must.Succeed(t, d.Begin(0, 4, false))
	must.Succeed(t, d.Open(5, 1))
	c := &core{member: openMember{}, db: d, reader: v3db.NewReader(d), options: o, log: o.Logger}
	c.recheckDue.Store(new(make(chan struct{})))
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
	return &watchedKeys{t: t, random: random, db: d, path: path, client: pb.NewWatchClient(rpc.Inside())}
}

const watchedNames = 30

func watchedName(n int) []byte { return fmt.Appendf(nil, "%02d", n) }

// write puts one key or several in a revision.
func (k *watchedKeys) write() {
	k.put(k.random.Perm(watchedNames)[:[]int{1, 1, 2, 4, 20}[k.random.IntN(5)]]...)
}

func (k *watchedKeys) put(names ...int) {
	txn, revision := &pb.TxnRequest{}, k.db.Revision()+1
	for _, n := range names {
		put := &pb.PutRequest{Key: watchedName(n), Value: make([]byte, k.random.IntN(2)*k.valueBytes)}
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
		if k.random.IntN(10) == 0 {
			r.Filters = []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT}
		}
		all[id] = &follower{request: r, told: r.StartRevision - 1}
	}
	return k.open(all, pause)
}

func (k *watchedKeys) open(all []*follower, pause time.Duration) []*follower {
	stream, err := k.client.Watch(k.t.Context())
	must.Succeed(k.t, err)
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
				time.Sleep(max(pause, time.Until(k.stalledUntil)))
			}
		}
	}()
	return all
}

func (k *watchedKeys) receive(all []*follower, r *pb.WatchResponse) {
	if r.Canceled {
		k.t.Errorf("a watch has ended: %v", r)
	}
	if r.WatchId != noWatcher {
		all = all[r.WatchId:][:1]
	}
	for _, f := range all {
		if r.Created && f.request.StartRevision == 0 {
			f.request = proto.CloneOf(f.request)
			f.request.StartRevision = r.Header.Revision + 1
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
	if len(f.request.Filters) > 0 { // all changes are puts
		return false
	}
	return c.revision >= f.request.StartRevision && (c.key == key || (c.key > key && c.key < end))
}

// expectAll checks that each watch has got each of its events once, in order, and has been told so.
func (k *watchedKeys) expectAll(all []*follower) {
	k.t.Helper()
	synctest.Sleep(8 * time.Second)
	for _, f := range all {
		want := slices.DeleteFunc(slices.Clone(k.changes), func(c keyChange) bool { return !f.wants(c) })
		if !slices.Equal(f.seen, want) {
			k.t.Fatalf("the watch %v has seen\n%v, want\n%v", f.request, f.seen, want)
		}
		if f.told < k.db.Revision() {
			k.t.Fatalf("the watch %v was told of progress to %d, want %d", f.request, f.told, k.db.Revision())
		}
	}
}

// No report of progress overtakes an event. With larger values, fewer withheld events stay in memory.
func TestWithheldChangesReachTheirWatches(t *testing.T) {
	random := seeds.Rand(t)
	synctest.Test(t, func(t *testing.T) {
		k := newWatchedKeys(t, random)
		k.valueBytes = []int{0, 2000, 8000}[random.IntN(3)]
		withheld := k.db.Fanout().Follow()
		var all []*follower
		for _, watches := range []int{3, 10, 1, 140} {
			all = append(all, k.follow(watches, time.Duration(random.IntN(2))*time.Millisecond)...)
			for range 25 {
				k.write()
				time.Sleep(time.Duration(random.IntN(4)/3*random.IntN(150)) * time.Millisecond)
			}
		}
		k.expectAll(all)
		if !wait.Closed(withheld.Ready()) {
			t.Error("nothing was withheld")
		}
	})
}

func TestWithheldChangesReachStalledClients(t *testing.T) {
	random := seeds.Rand(t)
	synctest.Test(t, func(t *testing.T) {
		k := newWatchedKeys(t, random)
		k.valueBytes, k.stalledUntil = 20_000, time.Now().Add(2*time.Second)
		all := slices.Concat(k.follow(8, 0), k.crowd(8, firstNames))
		for range 30 {
			k.write()
			time.Sleep(time.Duration(random.IntN(100)) * time.Millisecond)
		}
		k.expectAll(all)
	})
}

// crowd opens so many streams with one watch each, and waits until the server has nothing to do.
func (k *watchedKeys) crowd(streams int, r *pb.WatchCreateRequest) (all []*follower) {
	for range streams {
		all = append(all, k.open([]*follower{{request: r, told: r.StartRevision - 1}}, 0)...)
	}
	synctest.Wait()
	return all
}

// compact drops the whole history. No time passes before that, so mvcc lets no watch catch up.
func (k *watchedKeys) compact() {
	k.put(watchedNames)
	applyAt(k.t, k.db, k.db.Applied()+1, &pb.InternalRaftRequest{Compaction: &pb.CompactionRequest{Revision: k.db.Revision()}})
}

var firstNames = &pb.WatchCreateRequest{Key: watchedName(0), RangeEnd: watchedName(20)}

func TestACompactionEndsNoWatchOfAWithheldCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newWatchedKeys(t, rand.New(rand.NewPCG(1, 1)))
		withheld, all := k.db.Fanout().Follow(), k.crowd(20, firstNames)
		k.put(k.random.Perm(20)...)
		k.put(3)
		k.compact()
		k.expectAll(all)
		if !wait.Closed(withheld.Ready()) {
			t.Error("nothing was withheld")
		}
	})
}

// A snapshot makes all watches catch up from their last event that mvcc knows of.
func TestASnapshotRepeatsNoWithheldCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newWatchedKeys(t, rand.New(rand.NewPCG(1, 1)))
		all := k.crowd(10, firstNames)
		k.put(k.random.Perm(20)[:12]...)
		synctest.Wait()
		k.db.Commit()
		file, err := os.ReadFile(k.path)
		must.Succeed(t, err)
		must.Succeed(t, os.WriteFile(k.path+".received", file, 0o600))
		must.Succeed(t, k.db.Install(k.path+".received"))
		k.put(3)
		k.expectAll(all)
	})
}

// Watches catch up from a history that is too large to keep, or whose copies are too many. The watches
// that did not lag get their next events at once, whether that history has their keys or not.
func TestAWithheldCatchUpDisturbsNoOthers(t *testing.T) {
	for name, valueBytes := range map[string]int{"shared": 0, "too large": 8000} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := newWatchedKeys(t, rand.New(rand.NewPCG(1, 1)))
				k.valueBytes = valueBytes
				current := slices.Concat(k.crowd(1, firstNames), k.crowd(1, &pb.WatchCreateRequest{Key: watchedName(25)}))
				for n := range 100 {
					k.put(n % 20)
					synctest.Wait()
				}
				withheld := k.db.Fanout().Follow()
				late := k.crowd(20, &pb.WatchCreateRequest{Key: firstNames.Key, RangeEnd: firstNames.RangeEnd, StartRevision: 1})
				<-withheld.Ready()
				k.put(3, 25)
				if valueBytes == 0 { // one read has served them all
					k.compact()
				}
				synctest.Wait()
				for _, f := range current {
					if n := len(f.seen); n == 0 || f.seen[n-1].revision != k.changes[100].revision {
						t.Errorf("the event of the watch %v is late", f.request)
					}
				}
				k.expectAll(slices.Concat(current, late))
			})
		})
	}
}
