package machine

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"pando/store"
	"pando/store/share"
	"pando/tree"
)

// TestReplicasAgree applies a random log of v2, v3 and share entries twice. One replica applies it
// entry by entry. The other takes batches, writes and receives snapshots, and crashes. They end up
// equal, and so do the two sides of each share. The name of a subtest is its seed.
func TestReplicasAgree(t *testing.T) {
	const logs = 10
	whilePending, completed := map[string]int{}, 0
	for seed := range uint64(logs) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			log := newLog(store.LevelChecked, "3.4.0")
			steady, troubled := boot(t, log, disk{}), boot(t, log, disk{})
			troubled.mustCatchUp()
			for round := 1; round <= 40; round++ {
				for range 1 + random.IntN(15) {
					log.random(random)
					steady.mustCatchUp()
				}
				trouble := troubles[random.IntN(len(troubles))]
				if steady.store.Pending() != nil && troubled.store.Pending() != nil {
					whilePending[trouble]++
				}
				troubled = troubled.suffer(trouble, random.IntN(2) == 0, steady)
				if round%10 == 0 {
					compare(t, steady, troubled)
				}
			}
			completed++
		})
	}
	for _, trouble := range troubles {
		if completed == logs && whilePending[trouble] < 3 {
			t.Errorf("%q has seldom met an unfinished share: %v", trouble, whilePending)
		}
	}
}

var troubles = []string{"snapshot", "commit", "commit", "install", "crash", "crash", "none", "none"}

// suffer brings a replica to the end of the log by one of the ways that there are.
func (r *replica) suffer(trouble string, replay bool, leader *replica) *replica {
	switch trouble {
	case "snapshot":
		r.takeSnapshot()
	case "commit":
		r.commit()
	case "install":
		r.installFrom(leader)
	case "crash":
		must(r.t, r.Database().Close())
		r = boot(r.t, r.log, r.disk)
	}
	_, err := r.catchUp(replay)
	must(r.t, err)
	return r
}

// random adds an entry. There are few keys, so that files, directories and ranges collide.
func (l *testLog) random(random *rand.Rand) {
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	key := func() string { return pick("/s", "/t") + pick("/a", "/b", "/a/x", "/a/y", "/c/x") }
	value, lease := fmt.Sprint(len(*l)), random.Int64N(3)
	now := int64(2e18) + int64(len(*l))
	put := &pb.PutRequest{Key: []byte(key()), Value: []byte(value), Lease: lease}
	remove := &pb.DeleteRangeRequest{Key: []byte(key()), RangeEnd: []byte(pick("", key()))}
	switch random.IntN(19) {
	case 0, 1, 2:
		l.v2(store.Command{Method: store.MethodPut, Path: "/1" + key(), Val: value, Expiration: random.Int64N(2) * (now + 10)})
	case 3:
		l.v2(store.Command{Method: store.MethodDelete, Path: "/1" + pick(key(), key(), "/s"), Recursive: true})
	case 4:
		l.v2(store.Command{Method: store.MethodSync, Time: now})
	case 5, 6:
		l.v3(&pb.InternalRaftRequest{Put: put})
	case 7:
		l.v3(&pb.InternalRaftRequest{DeleteRange: remove})
	case 8, 9:
		put.Key = []byte(string(remove.Key) + "/z")
		remove.RangeEnd = []byte(pick("", string(remove.Key)))
		l.v3(&pb.InternalRaftRequest{Txn: &pb.TxnRequest{
			Compare: []*pb.Compare{{Key: []byte(key()), Target: pb.Compare_VERSION}},
			Success: []*pb.RequestOp{
				{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: remove}},
				{Request: &pb.RequestOp_RequestPut{RequestPut: put}},
			},
		}})
	case 10:
		l.v3(&pb.InternalRaftRequest{LeaseGrant: &pb.LeaseGrantRequest{ID: lease + 1, TTL: 60}})
	case 11:
		l.v3(&pb.InternalRaftRequest{LeaseRevoke: &pb.LeaseRevokeRequest{ID: lease}})
	case 12:
		l.v2(share.Begins(pick("/s", "/t"), pick("", share.KeepV2, share.KeepV3)))
	case 13:
		end := share.EndsGuarded(pick("/s", "/t", "/t"), pick("", "", share.KeepV2, share.KeepV3))
		end.Val = pick(end.Val, end.Val, share.Ends("").Val) // as in the log of an earlier release
		l.v2(end)
	case 14, 15:
		l.v2(share.BeginsInSteps(pick("/s", "/t", "/t"), pick("", share.KeepV2, share.KeepV3)))
	default:
		step := share.Steps(pick("/s", "/t", "/t"))
		step.PrevIndex = 1 // keys
		l.v2(step)
	}
}

func compare(t *testing.T, a, b *replica) {
	t.Helper()
	treeA, files := a.tree()
	if treeB, _ := b.tree(); treeA != treeB {
		t.Fatalf("the trees differ at %d:\n%s\n%s", a.applied, treeA, treeB)
	}
	revisions := a.bucket("key")
	if !maps.Equal(revisions, b.bucket("key")) || !maps.Equal(a.bucket("lease"), b.bucket("lease")) {
		t.Fatalf("the databases differ at %d", a.applied)
	}
	keys := map[string]string{}
	for _, revision := range slices.Sorted(maps.Keys(revisions)) {
		var kv mvccpb.KeyValue
		must(t, proto.Unmarshal([]byte(revisions[revision]), &kv))
		if keys[string(kv.Key)] = string(kv.Value); kv.Version == 0 {
			delete(keys, string(kv.Key))
		}
	}
	unshared := func(key, _ string) bool { return !slices.Contains(a.store.View().CompleteShares(), key[:len("/s")]) }
	maps.DeleteFunc(keys, unshared)
	maps.DeleteFunc(files, unshared)
	if !maps.Equal(keys, files) {
		t.Fatalf("at %d the shares have\n%v in v2, and\n%v in v3", a.applied, files, keys)
	}
}

// tree describes the v2 state, and lists the values of its files.
func (r *replica) tree() (description string, files map[string]string) {
	v := r.store.View()
	var text strings.Builder
	fmt.Fprintln(&text, v.Index, v.Shares, v.Pending)
	files = map[string]string{}
	var walk func(dir *tree.Node, path string)
	walk = func(dir *tree.Node, path string) {
		for n := range dir.Children() {
			key := path + "/" + n.Name()
			fmt.Fprintln(&text, key, n.Value(), n.Created(), n.Modified(), n.Expiration())
			if n.Dir() {
				walk(n, key)
			} else {
				files[key] = n.Value()
			}
		}
	}
	walk(store.Keys(v.Root(), ""), "")
	return text.String(), files
}
