package machine

import (
	"errors"
	"maps"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"pando/store"
)

func putRequest() *pb.InternalRaftRequest {
	return &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte("k")}}
}

// TestNothingIsSkipped: what a Machine does not understand is an error, also for a takeover's trial.
func TestNothingIsSkipped(t *testing.T) {
	for name, data := range map[string][]byte{
		"garbage":              {0xff},
		"an unknown request":   v3Entry(77, nil),
		"a damaged v3 request": v3Entry(4, []byte{0xff}),
		"an unknown command":   (&store.Command{Method: store.MethodPando, Path: "/s", Val: "of the future"}).Marshal(),
	} {
		log := newLog(store.LevelChecked, "3.4.0")
		log.add(raftpb.EntryNormal, data)
		for _, replay := range []bool{false, true} {
			if _, err := boot(t, log, disk{}).catchUp(replay); err == nil {
				t.Errorf("%s is skipped (replay: %v)", name, replay)
			}
		}
		if _, _, err := NewChecker().Apply(1, 1, data); err == nil {
			t.Errorf("%s passes the trial", name)
		}
	}
}

// TestWithoutDatabase: only etcd's own entries are given up with its database.
func TestWithoutDatabase(t *testing.T) {
	log := newLog(store.LevelEtcd, "3.4.0")
	log.v3(putRequest())
	log.start(store.LevelV3)
	r := boot(t, log, disk{})
	if r.mustCatchUp(); r.Skipped()["put"] != 1 || !r.JoinBySnapshot() {
		t.Errorf("skipped %v; new members get a snapshot: %v", r.Skipped(), r.JoinBySnapshot())
	}
	log.v3(putRequest())
	if _, err := r.catchUp(false); !errors.Is(err, errNoDatabase) {
		t.Errorf("a put that Pando acknowledged: %v", err)
	}
}

func TestMembersInTheDatabase(t *testing.T) {
	log := newLog(store.LevelChecked, "3.4.0")
	r := boot(t, log, disk{})
	step := func(kind raftpb.ConfChangeType, id uint64, learners ...uint64) {
		log.change(kind, id, "")
		r.mustCatchUp()
		r.MembersAre(r.applied, 1, &raftpb.ConfState{Voters: []uint64{1}, Learners: learners})
	}
	step(raftpb.ConfChangeAddLearnerNode, 2, 2)
	step(raftpb.ConfChangeAddLearnerNode, 3, 2, 3)
	step(raftpb.ConfChangeRemoveNode, 2, 3)
	r.commit()
	r = boot(t, log, r.disk)
	r.MembersAre(1, 1, &raftpb.ConfState{Voters: []uint64{1}}) // a replay must not take the list back
	want := map[string]string{
		"1": `{"id":1,"peerURLs":["http://m1"],"name":"m1"}`,
		"3": `{"id":3,"peerURLs":["http://m3"],"isLearner":true}`,
	}
	if got := r.bucket("members"); !maps.Equal(got, want) {
		t.Errorf("members: %v", got)
	}
	if got := r.bucket("members_removed"); !maps.Equal(got, map[string]string{"2": "removed"}) {
		t.Errorf("removed: %v", got)
	}
	if got := r.bucket("meta")["confState"]; !strings.Contains(got, `"voters":[1],"learners":[3]`) {
		t.Errorf("confState: %s", got)
	}
}
