package v3db

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.uber.org/zap"

	"pando/store"
	"pando/store/share"
)

// withPasswords returns a database whose root has no password hash, and a function that applies
// requests to it, from index 31 on.
func withPasswords(t *testing.T, st *store.Store) (d *Database, do func(uint64, *pb.InternalRaftRequest) *apply.Result) {
	d = New(filepath.Join(t.TempDir(), "db"), share.New(st), Options{Logger: zap.NewNop(), Store: st, AuthToken: "simple"})
	if err := errors.Join(d.Begin(0, 4, false), d.Open(5, 1)); err != nil {
		t.Fatal(err)
	}
	do = func(index uint64, r *pb.InternalRaftRequest) *apply.Result {
		r.Header = &pb.RequestHeader{ID: index}
		data, _ := Marshal(r)
		_, result, err := d.Apply(index, 1, data, true)
		if err != nil {
			t.Fatal(err)
		}
		return result.(*apply.Result)
	}
	do(10, &pb.InternalRaftRequest{AuthUserAdd: &pb.AuthUserAddRequest{Name: "root", HashedPassword: "\n"}})
	do(20, &pb.InternalRaftRequest{AuthUserGrantRole: &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}})
	do(30, &pb.InternalRaftRequest{AuthEnable: &pb.AuthEnableRequest{}})
	return d, do
}

// TestTokenIndex: a token ends in the index that an etcd of the cluster's version gives it.
func TestTokenIndex(t *testing.T) {
	for version, want := range map[string]string{"3.4.0": "secret.50", "3.5.0": "secret.49"} {
		st := store.New(store.Options{})
		st.Apply(1, 1, store.Command{Method: store.MethodPut, Path: "/0/version", Val: version})
		d, do := withPasswords(t, st)
		login := &pb.InternalRaftRequest{Authenticate: &pb.InternalAuthenticateRequest{Name: "root", SimpleToken: "secret"}}
		if got := do(50, login).Resp.(*pb.AuthenticateResponse).GetToken(); got != want {
			t.Errorf("at version %s the token is %q, want %q", version, got, want)
		}
		if do(60, login).Err == nil {
			t.Error("one secret gave two tokens")
		}
		closed(t, d)
	}
}

// No machine runs bcrypt at its default cost within a millisecond.
func TestEveryNameCostsACheck(t *testing.T) {
	d, _ := withPasswords(t, store.New(store.Options{}))
	defer closed(t, d)
	certified := &pb.AuthUserAddRequest{Name: "certified", Options: &authpb.UserAddOptions{NoPassword: true}}
	if _, err := d.auth.UserAdd(certified); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"unknown", "root", "certified"} {
		began := time.Now()
		accepted := d.Users().HasPassword(name, "")
		if accepted || time.Since(began) < time.Millisecond {
			t.Errorf("%s: accepted: %t, after %v", name, accepted, time.Since(began))
		}
	}
}
