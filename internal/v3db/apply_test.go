package v3db

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/protobuf/proto"

	"pando/internal/host/diskspace"
	"pando/store/share"
)

// applyNext applies a request as the next entry, whose index is its ID.
func applyNext(t *testing.T, d *Database, r *pb.InternalRaftRequest) (*apply.Result, error) {
	t.Helper()
	index := d.index.ConsistentIndex() + 1
	r.Header = &pb.RequestHeader{ID: index}
	data, err := proto.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	_, result, err := d.Apply(index, 1, data, true)
	done, _ := result.(*apply.Result)
	return done, err
}

func mustApply(t *testing.T, d *Database, r *pb.InternalRaftRequest) proto.Message {
	t.Helper()
	done, err := applyNext(t, d, r)
	if err != nil || done.Err != nil {
		t.Fatal(done, err)
	}
	return done.Resp
}

// inOneTxn joins puts and deletions.
func inOneTxn(requests ...*pb.InternalRaftRequest) *pb.InternalRaftRequest {
	all := &pb.TxnRequest{}
	for _, r := range requests {
		all.Success = append(all.Success, asTxn(r).Success...)
	}
	return &pb.InternalRaftRequest{Txn: all}
}

func putting(key, value string) *pb.InternalRaftRequest {
	return &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte(key), Value: []byte(value)}}
}

func rewriting(key string) *pb.InternalRaftRequest {
	return &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte(key), IgnoreValue: true}}
}

func deleting(key, end string) *pb.InternalRaftRequest {
	return &pb.InternalRaftRequest{DeleteRange: &pb.DeleteRangeRequest{Key: []byte(key), RangeEnd: []byte(end)}}
}

// TestFailedEntry: what etcd's applier panics at is an error, and leaves no trace in the file.
func TestFailedEntry(t *testing.T) {
	for reason, r := range map[string]*pb.InternalRaftRequest{
		"not implemented": {},
		"out of range":    inOneTxn(deleting("k", ""), rewriting("k")),
	} {
		path := filepath.Join(t.TempDir(), "db")
		d := opened(t, path, 4)
		mustApply(t, d, putting("k", "1"))
		d.backend().ForceCommit()
		if _, err := applyNext(t, d, r); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%v, want %q", err, reason)
		}
		closed(t, d)
		copied := t.TempDir() // the file stays locked
		if err := os.CopyFS(copied, os.DirFS(filepath.Dir(path))); err != nil {
			t.Fatal(err)
		}
		if d = opened(t, filepath.Join(copied, "db"), 7); d.index.ConsistentIndex() != 6 || d.kv.Rev() != 2 {
			t.Errorf("%s: the file has index %d, revision %d", reason, d.index.ConsistentIndex(), d.kv.Rev())
		}
	}
}

// TestOnlyAskedMemberReads: the other members leave out the ranges of a transaction.
func TestOnlyAskedMemberReads(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	r := inOneTxn(putting("k", "1"))
	get := &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte("k")}}
	r.Txn.Success = append(r.Txn.Success, &pb.RequestOp{Request: get})
	d.asked.Store(uint64(7), nil)
	for want := range 2 {
		if got := mustApply(t, d, r).(*pb.TxnResponse).Responses[1].GetResponseRange().Kvs; len(got) != want {
			t.Errorf("%v, want %d keys", got, want)
		}
	}
}

// TestRightsComeFirst: no key is read for a caller without rights.
func TestRightsComeFirst(t *testing.T) {
	d, _ := sharing(t, filepath.Join(t.TempDir(), "db"), 4)
	mustApply(t, d, &pb.InternalRaftRequest{AuthUserAdd: &pb.AuthUserAddRequest{Name: "root", HashedPassword: "eA=="}})
	mustApply(t, d, &pb.InternalRaftRequest{AuthUserGrantRole: &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}})
	mustApply(t, d, &pb.InternalRaftRequest{AuthEnable: &pb.AuthEnableRequest{}})
	defer func(kv mvcc.WatchableKV) { d.kv = kv }(d.kv)
	d.kv = struct{ mvcc.WatchableKV }{} // any use panics
	r := inOneTxn(rewriting("/s/a"), deleting("a", "z"))
	r.Txn.Compare = []*pb.Compare{{Key: []byte("/"), RangeEnd: []byte("z")}}
	if done, err := applyNext(t, d, r); err != nil || !errors.Is(done.Err, auth.ErrUserEmpty) {
		t.Error(done, err)
	}
}

// TestEntriesWaitByWhatTheyWrite: a small entry that writes much waits on a full disk.
func TestEntriesWaitByWhatTheyWrite(t *testing.T) {
	d, _ := sharing(t, filepath.Join(t.TempDir(), "db"), 4)
	large := strings.Repeat("x", 1<<20)
	mustApply(t, d, &pb.InternalRaftRequest{LeaseGrant: &pb.LeaseGrantRequest{ID: 1, TTL: 1000}})
	leased := putting("/s/"+large, "")
	leased.Put.Lease = 1
	mustApply(t, d, inOneTxn(putting("/d/k", large), leased))
	d.unsaved.save(d.backend())
	left := diskspace.Forecast{Limit: d.backend().SizeInUse() + leastSpare + 1<<20, InPlace: true}
	d.forecast = func(int64, int64) diskspace.Forecast { return left }
	d.Stop() // so waiting shows as ErrStopped
	mustApply(t, d, putting("small", "1"))
	got := map[string]error{}
	_, got["ignore_value"] = applyNext(t, d, rewriting("/d/k"))
	_, got["a deletion"] = applyNext(t, d, deleting("/", share.NoEnd))
	_, got["the end of a lease"] = applyNext(t, d, &pb.InternalRaftRequest{LeaseRevoke: &pb.LeaseRevokeRequest{ID: 1}})
	got["a deletion by v2"] = d.Mirror(20, 1, []share.Write{{Key: "/s/", End: "/s0", Delete: true}}, nil)
	_, got["a new share"] = d.Share(21, 1, share.Begins("/d", ""))
	for what, err := range got {
		if !errors.Is(err, ErrStopped) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// TestEmptyRangeAsIn10: below LevelChecked, an entry has the result that Pando 1.0 gives it.
func TestEmptyRangeAsIn10(t *testing.T) {
	d, _ := sharing(t, filepath.Join(t.TempDir(), "db"), 4)
	mustApply(t, d, putting("/s/a", "1"))
	r := inOneTxn(deleting("/s/a", "/s/a"), putting("/s/a/b", "2"))
	mustApply(t, d, r)
}
