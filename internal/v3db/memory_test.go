package v3db

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"google.golang.org/protobuf/proto"

	"pando/test/harness/must"
	"pando/test/harness/seeds"
)

// The running count of the memory must not drift, so it has to equal what a start counts.
func TestAStartCountsTheSameMemory(t *testing.T) {
	path, random := filepath.Join(t.TempDir(), "db"), seeds.Rand(t)
	d, index := opened(t, path, 4), uint64(5)
	do := func(r *pb.InternalRaftRequest) {
		index++
		r.Header = &pb.RequestHeader{ID: index}
		data, err := proto.Marshal(r)
		must.Succeed(t, err)
		_, result, err := d.Apply(index, 1, data, true)
		must.Succeed(t, err)
		if compacted := result.(*apply.Result).Physc; compacted != nil {
			<-compacted
		}
	}
	for range 10 {
		for range 100 {
			n, lease := random.IntN(20), int64(random.IntN(3))
			key := fmt.Appendf(nil, "%02d%s", n, strings.Repeat("k", 20*n))
			switch random.IntN(20) {
			case 0:
				do(&pb.InternalRaftRequest{Compaction: &pb.CompactionRequest{Revision: d.Revision() - int64(random.IntN(3))}})
			case 1:
				do(&pb.InternalRaftRequest{LeaseRevoke: &pb.LeaseRevokeRequest{ID: lease}})
			case 2, 3:
				do(&pb.InternalRaftRequest{LeaseGrant: &pb.LeaseGrantRequest{ID: lease, TTL: 100}})
			case 4, 5, 6:
				do(&pb.InternalRaftRequest{DeleteRange: &pb.DeleteRangeRequest{Key: key, RangeEnd: fmt.Appendf(nil, "%02d", n+3)}})
			default:
				do(&pb.InternalRaftRequest{Put: &pb.PutRequest{Key: key, Lease: lease}})
			}
		}
		running, history := d.space.Memory()
		closed(t, d)
		d = opened(t, path, index)
		if counted, old := d.space.Memory(); counted != running || old != history || counted == 0 {
			t.Fatalf("a start counts %d bytes with %d of history, want %d with %d as before", counted, old, running, history)
		}
	}
}

func TestANameIsCountedOnce(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	name := strings.Repeat("n", 200)
	for range 100 {
		mustApply(t, d, putting(name, ""))
		mustApply(t, d, deleting(name, ""))
	}
	want := nameMemory(len(name)) + deletedMemory + 100*(2*revisionMemory+tombstoneMemory)
	if all, history := d.space.Memory(); all != want || history != want {
		t.Errorf("%d bytes are counted, with %d of history; want %d for both", all, history, want)
	}
}
