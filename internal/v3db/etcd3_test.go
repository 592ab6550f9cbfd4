package v3db

import (
	"errors"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/protobuf/proto"

	"pando/store"
)

// TestFailingRangesAsInEtcd: the etcds that were not asked write in spite of an outer range that
// fails, but not in spite of a nested one.
func TestFailingRangesAsInEtcd(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	d.options.EtcdRules = func() bool { return true }
	for _, r := range []*pb.InternalRaftRequest{
		{AuthUserAdd: &pb.AuthUserAddRequest{Name: "root", HashedPassword: "eA=="}},
		{AuthUserGrantRole: &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}},
		{AuthUserAdd: &pb.AuthUserAddRequest{Name: "ann", HashedPassword: "eA=="}},
		{AuthRoleAdd: &pb.AuthRoleAddRequest{Name: "k"}},
		{AuthRoleGrantPermission: &pb.AuthRoleGrantPermissionRequest{
			Name: "k", Perm: &authpb.Permission{PermType: authpb.Permission_READWRITE, Key: []byte("k")},
		}},
		{AuthUserGrantRole: &pb.AuthUserGrantRoleRequest{User: "ann", Role: "k"}},
		{AuthEnable: &pb.AuthEnableRequest{}},
	} {
		mustApply(t, d, r)
	}
	get := func(key string, revision int64) *pb.RequestOp {
		r := &pb.RangeRequest{Key: []byte(key), Revision: revision}
		return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}
	}
	nested := func(op *pb.RequestOp) *pb.RequestOp {
		return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{Success: []*pb.RequestOp{op}}}}
	}
	for _, c := range []struct {
		op     *pb.RequestOp
		err    error
		writes int64
	}{
		{get("k", 1), nil, 1},
		{get("k", 100), mvcc.ErrFutureRev, 1},
		{get("secret", 0), auth.ErrPermissionDenied, 1},
		{nested(get("k", 100)), mvcc.ErrFutureRev, 0},
		{nested(get("secret", 0)), auth.ErrPermissionDenied, 0},
	} {
		r, before := inOneTxn(putting("k", "1")), d.kv.Rev()
		r.Txn.Success = append(r.Txn.Success, c.op)
		r.Header = &pb.RequestHeader{ID: 1, Username: "ann", AuthRevision: d.auth.Revision()}
		data, err := proto.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		_, result, err := d.Apply(d.index.ConsistentIndex()+1, 1, data, true)
		if err != nil {
			t.Fatal(err)
		}
		if got := result.(*apply.Result).Err; !errors.Is(got, c.err) || d.kv.Rev()-before != c.writes {
			t.Errorf("%v: %v and %d writes, want %v and %d", c.op, got, d.kv.Rev()-before, c.err, c.writes)
		}
	}
}

// etcd 3.2 logs the expiry of a lease without a user, and applies that entry. etcd 3.3 would refuse it.
func TestRevocationWithoutAUser(t *testing.T) {
	for _, c := range []struct {
		version string
		writer  int
		revoked bool
	}{
		{"3.1.0", store.LevelEtcd, true}, {"3.2.0", store.LevelEtcd, true},
		{"3.3.0", store.LevelEtcd, false}, {"3.2.0", store.LevelChecked, false},
	} {
		st := store.New(store.Options{})
		st.Apply(1, 1, store.Command{Method: store.MethodPut, Path: "/0/version", Val: c.version})
		st.Apply(2, 1, store.Command{Method: store.MethodPut, Path: store.MemberPath(1) + "/raftAttributes", Val: "{}"})
		st.Apply(3, 1, store.Attributes{Name: "m", Pando: c.writer}.Publish(1))
		st.Publish(3, 1)
		d, do := withPasswords(t, st)
		d.auth.AuthDisable()
		do(40, &pb.InternalRaftRequest{LeaseGrant: &pb.LeaseGrantRequest{ID: 1, TTL: 600}})
		do(41, &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte("k"), Lease: 1}})
		do(42, &pb.InternalRaftRequest{AuthEnable: &pb.AuthEnableRequest{}})

		revoke := &pb.InternalRaftRequest{Header: &pb.RequestHeader{}, LeaseRevoke: &pb.LeaseRevokeRequest{ID: 1}}
		if _, err := NewPreflight(d, nil).Begin(t.Context(), revoke, nil); c.revoked && !errors.Is(err, auth.ErrUserEmpty) {
			t.Errorf("%+v: Pando's own client gets %v", c, err)
		}
		if err := do(43, revoke).Err; (err == nil) != c.revoked {
			t.Errorf("%+v: %v", c, err)
		}
		closed(t, d)
	}
}
