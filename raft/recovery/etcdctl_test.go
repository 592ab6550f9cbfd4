package recovery

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"pando/raft/wal"
)

// A member that began as a copy by etcdctl keeps its IDs, also as a read replica.
func TestIsEtcdctlCopy(t *testing.T) {
	forced := []*raftpb.Entry{{Type: raftpb.EntryConfChange.Enum()}}
	for name, c := range map[string]struct {
		opened *Opened
		want   bool
	}{
		"a copy":          {&Opened{Members: &raftpb.ConfState{Voters: []uint64{1}}}, true},
		"after its start": {&Opened{Members: &raftpb.ConfState{Voters: []uint64{1}}, Entries: forced}, false},
		"a voter":         {&Opened{Members: &raftpb.ConfState{Voters: []uint64{7}}}, false},
		"a learner":       {&Opened{Members: &raftpb.ConfState{Voters: []uint64{1}, Learners: []uint64{7}}}, false},
	} {
		if got := c.opened.isEtcdctlCopy(wal.Metadata{NodeID: 7, ClusterID: 8}); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
