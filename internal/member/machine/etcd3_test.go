package machine

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/membershippb"
	"go.etcd.io/raft/v3/raftpb"

	"pando/store"
)

var (
	makeDirectory = store.Command{Method: store.MethodPut, Path: "/1/d", Dir: true}
	directoryTTL  = store.Command{Method: store.MethodPut, Path: "/1/d", Dir: true, PrevExist: new(true), Expiration: 2e18}
)

// TestIndexesOfEtcd3: etcd's entries take the indexes that etcd gave them, unless a release has
// replayed them and gone on from its own count.
func TestIndexesOfEtcd3(t *testing.T) {
	learner := func(l *testLog) { l.change(raftpb.ConfChangeAddLearnerNode, 2, `,"isLearner":true`) }
	second := func(l *testLog) { l.change(raftpb.ConfChangeAddLearnerNode, 3, `,"isLearner":true`) }
	promote := func(l *testLog) { l.change(raftpb.ConfChangeAddNode, 2, `,"isPromote":true`) }
	update := func(l *testLog) { l.change(raftpb.ConfChangeUpdateNode, 2, "") }
	ttl := func(l *testLog) { l.v2(makeDirectory); l.v2(directoryTTL) }
	type steps []func(*testLog)
	for _, tt := range []struct {
		name, version string
		steps         steps
		etcd, release uint64
	}{
		{"a promotion", "3.4.0", steps{learner, promote}, 2, 1},
		{"a promotion twice", "3.4.0", steps{learner, promote, promote}, 2, 1},
		{"two learners", "3.5.0", steps{learner, second}, 1, 2},
		{"a learner after a promotion", "3.5.0", steps{learner, promote, second}, 3, 2},
		{"a promotion after an update", "3.4.0", steps{learner, update, promote}, 2, 2},
		{"a promotion after an update", "3.5.0", steps{learner, update, promote}, 3, 2},
		{"a directory's TTL", "3.4.0", steps{ttl}, 2, 2},
		{"a directory's TTL", "3.5.0", steps{ttl}, 1, 2},
	} {
		for level, want := range map[int]uint64{store.LevelChecked: tt.etcd, store.LevelV3: tt.release} {
			log := newLog(store.LevelEtcd, tt.version)
			for _, step := range tt.steps {
				step(log)
			}
			log.start(level)
			r := boot(t, log, disk{})
			_, err := r.catchUp(true)
			const others = 4 // the member, the version and two starts
			if got := r.store.View().Index - others; err != nil || got != want {
				t.Errorf("%s in %s, taken over at level %d: %d indexes, want %d; %v", tt.name, tt.version, level, got, want, err)
			}
		}
	}
}

// TestDirectoryTTLNeedsSnapshot: etcd 3.5 must never replay what it would refuse.
func TestDirectoryTTLNeedsSnapshot(t *testing.T) {
	log := newLog(store.LevelEtcd, "3.5.0")
	log.start(store.LevelChecked)
	log.v2(makeDirectory)
	log.v2(directoryTTL)
	r := boot(t, log, disk{})
	result, ok := r.mustCatchUp().(Provisional)
	if !ok || result.Result.Err != nil || result.Index != r.applied || !r.SnapshotWanted() {
		t.Errorf("the result is %+v", result)
	}
}

// TestIndexesOfEtcd36AreAligned: members of etcd 3.6 have counted differently.
func TestIndexesOfEtcd36AreAligned(t *testing.T) {
	log := newLog(store.LevelEtcd, "3.6.0")
	a, b := boot(t, log, disk{}), boot(t, log, disk{})
	b.store.Apply(0, 0, store.Command{Method: store.MethodPut, Path: "/0/version"})
	log.v2(store.Command{Method: store.MethodPut, Path: "/0/members/1/attributes", Val: `{"pando":3,"alignIndex":true}`})
	log.v2(makeDirectory)
	a.mustCatchUp()
	b.mustCatchUp()
	treeA, _ := a.tree()
	if treeB, _ := b.tree(); treeA != treeB {
		t.Errorf("the members differ:\n%s\n%s", treeA, treeB)
	}
}

// TestClusterRequestsOfEtcd36: its version and attributes reach the tree.
func TestClusterRequestsOfEtcd36(t *testing.T) {
	log := newLog(store.LevelChecked, "3.4.0")
	log.v3(&pb.InternalRaftRequest{ClusterVersionSet: &membershippb.ClusterVersionSetRequest{Ver: "3.6.0"}})
	log.v3(&pb.InternalRaftRequest{ClusterMemberAttrSet: &membershippb.ClusterMemberAttrSetRequest{
		Member_ID: 1, MemberAttributes: &membershippb.Attributes{Name: "etcd"},
	}})
	r := boot(t, log, disk{})
	r.mustCatchUp()
	if v := r.store.View(); v.ClusterVersion() != "3.6.0" || v.Members()[0].Name != "etcd" || v.Level() != store.LevelEtcd {
		t.Errorf("version %s, members %v", v.ClusterVersion(), v.Members())
	}
}
