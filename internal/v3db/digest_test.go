package v3db

import (
	"fmt"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
)

func digestOf(t *testing.T, f *Frozen) Digest {
	t.Helper()
	defer f.Close()
	d, fromEtcd, err := f.Digest(unpaced)
	if err != nil || fromEtcd {
		t.Fatal(fromEtcd, err)
	}
	return d
}

// TestDigestIsOfOneMoment: commits, later writes and the progress of compaction do not change it.
func TestDigestIsOfOneMoment(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	write := func() {
		for i := range 2*versionsPerPage + 500 {
			d.kv.Put(fmt.Append(nil, i%100), fmt.Append(nil, i), 0)
			d.kv.DeleteRange(fmt.Append(nil, i%37), nil)
		}
	}
	write()
	d.backend().ForceCommit()
	write()
	buffered := d.Freeze(5)
	d.backend().ForceCommit()
	committed := digestOf(t, d.Freeze(5))
	write()
	if got := digestOf(t, buffered); got != committed {
		t.Errorf("buffered %v, committed %v", got, committed)
	}

	scheduled := d.Freeze(5)
	scheduled.compacted = d.kv.Rev() - 20
	before := digestOf(t, scheduled)
	done, err := d.kv.Compact(traceutil.TODO(), scheduled.compacted)
	if err != nil {
		t.Fatal(err)
	}
	during := digestOf(t, d.Freeze(5))
	<-done
	if after := digestOf(t, d.Freeze(5)); before != after || during != after {
		t.Errorf("before compaction %v, during %v, after %v", before, during, after)
	}

	if d.Freeze(4) != nil {
		t.Error("a database that is ahead of the entry was frozen")
	}
	f := d.Freeze(5)
	if err := d.backend().Defrag(); err != nil {
		t.Fatal(err)
	}
	if old, now := digestOf(t, f), digestOf(t, d.Freeze(5)); old != before || now != before {
		t.Errorf("before defragmentation %v, across it %v, after it %v", before, old, now)
	}
}

func TestDigestSeesEachChange(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	last := digestOf(t, d.Freeze(5))
	if last != (Digest{}) {
		t.Errorf("an empty database differs from none: %v", last)
	}
	for i, r := range []*pb.InternalRaftRequest{
		{Put: &pb.PutRequest{Key: []byte("k")}},
		{LeaseGrant: &pb.LeaseGrantRequest{ID: 1, TTL: 100}},
		{LeaseRevoke: &pb.LeaseRevokeRequest{ID: 1}},
		{AuthUserAdd: &pb.AuthUserAddRequest{Name: "root", HashedPassword: "eA=="}},
		{AuthRoleAdd: &pb.AuthRoleAddRequest{Name: "root"}},
		{AuthRoleGrantPermission: &pb.AuthRoleGrantPermissionRequest{Name: "root", Perm: &authpb.Permission{Key: []byte("k")}}},
		{AuthUserGrantRole: &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}},
		{AuthEnable: &pb.AuthEnableRequest{}},
	} {
		index := uint64(6 + i)
		r.Header = &pb.RequestHeader{ID: index}
		data, err := Marshal(r)
		if err == nil {
			_, _, err = d.Apply(index, 1, data, true)
		}
		now := digestOf(t, d.Freeze(index))
		if err != nil || now == last {
			t.Errorf("%v went unseen: %v", r, err)
		}
		d.backend().ForceCommit()
		if last = digestOf(t, d.Freeze(index)); last != now {
			t.Errorf("%v: the commit has changed the digest", r)
		}
	}
}

// TestHashesDuringACompactionWithoutKeys: neither hash depends on how far the compaction has come.
func TestHashesDuringACompactionWithoutKeys(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	for range 4000 {
		mustApply(t, d, putting("k", ""))
	}
	mustApply(t, d, deleting("k", ""))
	compaction, err := applyNext(t, d, &pb.InternalRaftRequest{Compaction: &pb.CompactionRequest{Revision: d.kv.Rev() - 1}})
	if err != nil {
		t.Fatal(err)
	}
	hashes, digests := map[KeyHash]bool{}, map[Digest]bool{}
	for ended := false; !ended; {
		select {
		case <-compaction.Physc:
			ended = true
		default:
		}
		if hash, err := d.HashKeys(0); err == nil {
			hashes[hash] = true
		}
		frozen := d.Freeze(d.Applied())
		digest, _, err := frozen.Digest(func(int) error { return nil })
		if frozen.Close(); err != nil {
			t.Fatal(err)
		}
		digests[digest] = true
	}
	if len(hashes) != 1 || len(digests) != 1 {
		t.Errorf("etcd's hashes: %v; digests: %v", hashes, digests)
	}
}
