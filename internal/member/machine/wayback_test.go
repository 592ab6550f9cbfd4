package machine

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"pando/store"
	"pando/store/share"
)

type testLockout struct{ holds bool }

func (l *testLockout) Begin()      { l.holds = true }
func (l *testLockout) Holds() bool { return l.holds }

var (
	openV3  = store.Command{Method: store.MethodPut, Path: "/0/version", Val: "3.4.0", OpensV3: true}
	version = store.Command{Method: store.MethodPut, Path: "/0/version", Val: "2.3.0"}
	putKey  = store.Command{Method: store.MethodPut, Path: "/1/k", Val: "v"}
)

// TestUnportableEntries: which entries need a snapshot before etcd gets the directory, and which
// lock it out until then. Each case is about its last entry.
func TestUnportableEntries(t *testing.T) {
	type commands []store.Command
	for _, tt := range []struct {
		name             string
		commands         commands
		covered, lockout bool
	}{
		{"a key", commands{openV3, putKey}, false, false},
		{"the opening of v3 after the version 2.3", commands{version, openV3}, true, false},
		{"the version 2.3 after the opening of v3", commands{openV3, version}, true, false},
		{"a directory's TTL in a cluster that never ran 3.5", commands{openV3, makeDirectory, directoryTTL}, true, true},
		{"a directory's TTL without v3", commands{makeDirectory, directoryTTL}, false, false},
		{"the opening of v3 after a directory's TTL", commands{makeDirectory, directoryTTL, openV3}, true, true},
		{"a share", commands{openV3, share.Begins("/s", "")}, true, true},
	} {
		log := newLog(store.LevelEtcd, "2.3.0")
		log.start(store.LevelChecked)
		for _, c := range tt.commands {
			log.v2(c)
		}
		r, lockout := boot(t, log, disk{}), &testLockout{}
		r.options.Lockout = lockout
		r.mustCatchUp()
		if covered := r.LastUnportable() == r.applied; covered != tt.covered || lockout.holds != tt.lockout {
			t.Errorf("%s: needs a snapshot: %v, locks etcd out: %v", tt.name, covered, lockout.holds)
		}
	}
}

// TestLockoutBeforeTheLog: an entry that is only logged here may be acknowledged elsewhere.
func TestLockoutBeforeTheLog(t *testing.T) {
	log := newLog(store.LevelChecked, "3.4.0")
	log.v2(makeDirectory)
	log.v2(share.Begins("/s", ""))
	r := boot(t, log, disk{})
	r.mustCatchUp()
	var harmless, unportable testLog
	harmless.v2(putKey)
	harmless.v2(store.Checkpoint())
	harmless.start(store.LevelChecked)
	harmless.v3(putRequest())
	harmless.v3(&pb.InternalRaftRequest{DeleteRange: &pb.DeleteRangeRequest{Key: []byte("/t"), RangeEnd: []byte{0}}})
	unportable.v2(share.Begins("/t", ""))
	unportable.v2(store.Command{Method: store.MethodPut, Path: "/1/d", PrevExist: new(true), Expiration: 2e18})
	unportable.v2(store.Command{Method: store.MethodPut, Path: "/1/s/a"})
	unportable.v2(store.Command{Method: store.MethodSync, Time: 2e18})
	unportable.v3(&pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte("/s/a")}})
	unportable.v3(&pb.InternalRaftRequest{DeleteRange: &pb.DeleteRangeRequest{Key: []byte("/"), RangeEnd: []byte{0}}})
	unportable.v3(&pb.InternalRaftRequest{LeaseRevoke: &pb.LeaseRevokeRequest{ID: 1}})
	for want, entries := range map[bool]testLog{false: harmless, true: unportable} {
		for _, e := range entries {
			r.options.Lockout = &testLockout{}
			if r.WillLog(e); r.options.Lockout.Holds() != want {
				t.Errorf("%q locks etcd out: %v", e.Data, !want)
			}
		}
	}
}

// TestChangedVotesAreUnportable, whether they are only logged at a stop, or applied.
func TestChangedVotesAreUnportable(t *testing.T) {
	r := boot(t, newLog(store.LevelChecked, "3.4.0"), disk{})
	r.mustCatchUp()
	for i, step := range []struct {
		kind             raftpb.ConfChangeType
		context          string
		voters, learners []uint64
		locks, snapshot  bool
	}{
		{raftpb.ConfChangeAddLearnerNode, `{"id":2}`, []uint64{1}, []uint64{2}, false, true},
		{raftpb.ConfChangeAddNode, "", []uint64{1, 2}, nil, true, true},
		{raftpb.ConfChangeAddLearnerNode, "", []uint64{1}, []uint64{2}, true, true},
		{raftpb.ConfChangeRemoveNode, "", []uint64{1}, nil, false, false},
	} {
		data, _ := proto.Marshal(&raftpb.ConfChange{Type: &step.kind, NodeId: new(uint64(2)), Context: []byte(step.context)})
		e, index := &raftpb.Entry{Type: raftpb.EntryConfChange.Enum(), Data: data}, r.applied+1+uint64(i)
		r.options.Lockout = &testLockout{}
		r.WillLog(e)
		r.MembersAre(index, 1, &raftpb.ConfState{Voters: step.voters, Learners: step.learners})
		got := [...]bool{r.options.Lockout.Holds(), r.MayBeUnportable(e), r.LastUnportable() == index}
		if got != [...]bool{step.locks, step.locks, step.snapshot} {
			t.Errorf("step %d: locks etcd out, keeps it out, needs a snapshot: %v", i, got)
		}
	}
}
