package v3

import (
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"pando/store"
	"pando/test/harness/inprocess"
)

// moveFrom is the Etcd3 of a cluster that moves from a version.
type moveFrom struct {
	Etcd3
	version string
	live    bool
}

func (m moveFrom) Version() string { return m.version }
func (m moveFrom) Migrating() bool { return m.live }

func TestOnlyALiveMoveFromOldEtcdRefusesWrites(t *testing.T) {
	for move, readOnly := range map[moveFrom]bool{
		{version: "3.2", live: true}: true, {version: "3.3", live: true}: true,
		{version: "3.3"}: false, {version: "3.4", live: true}: false,
	} {
		p := &proposer{core: &core{options: Options{Etcd3: move}}}
		for r, writes := range map[*pb.InternalRaftRequest]bool{
			{Put: &pb.PutRequest{}}:                                       true,
			{Txn: &pb.TxnRequest{}}:                                       true,
			{LeaseGrant: &pb.LeaseGrantRequest{}}:                         true,
			{Authenticate: &pb.InternalAuthenticateRequest{}}:             true,
			{Alarm: &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE}}:   true,
			{Alarm: &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE}}: false,
			{LeaseRevoke: &pb.LeaseRevokeRequest{}}:                       false,
			{Compaction: &pb.CompactionRequest{}}:                         false,
		} {
			r.Header = &pb.RequestHeader{}
			if err := p.alikeInEtcd3(t.Context(), r); (err != nil) != (readOnly && writes) {
				t.Errorf("%+v, %v: %v", move, r, err)
			}
		}
	}
}

func TestStoppedMoveRefusesWhatEtcd32Ignores(t *testing.T) {
	nested := []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{}}}}
	for _, version := range []string{"3.2", "3.3", ""} {
		p := &proposer{core: &core{options: Options{Etcd3: moveFrom{version: version}}}}
		for txn, needs33 := range map[*pb.TxnRequest]bool{
			{Success: nested}: true,
			{Failure: nested}: true,
			{Compare: []*pb.Compare{{RangeEnd: []byte("z")}}}:    true,
			{Compare: []*pb.Compare{{Target: pb.Compare_LEASE}}}: true,
			{Compare: []*pb.Compare{{Target: pb.Compare_MOD}}}:   false,
		} {
			err := p.alikeInEtcd3(t.Context(), &pb.InternalRaftRequest{Txn: txn})
			if (err != nil) != (needs33 && version == "3.2") {
				t.Errorf("etcd %q, %v: %v", version, txn, err)
			}
		}
	}
}

func TestPasswordIsLoggedOnlyIfAnEtcdMayNeedIt(t *testing.T) {
	m, ctx := inprocess.Serving(t), t.Context()
	loggedFor := func(versions ...string) {
		t.Helper()
		for _, version := range []string{"3.2", "3.3", "3.4", "3.5", ""} {
			c := &core{db: m.Database(), options: Options{Etcd3: moveFrom{version: version}}}
			logged, err := (&authServer{service: service{core: c}}).loggedPassword("secret", "random")
			if err != nil || (logged == "secret") != slices.Contains(versions, version) {
				t.Errorf("etcd %q: the logged password is %q, %v", version, logged, err)
			}
		}
	}
	loggedFor("3.2", "3.3", "3.4")

	_, err := m.Do(ctx, store.Command{Method: store.MethodPut, Path: "/0/version", Val: "3.3.0", OpensV3: true})
	inprocess.Must(t, err)
	for _, r := range []*pb.InternalRaftRequest{
		{AuthUserAdd: &pb.AuthUserAddRequest{Name: "root", HashedPassword: noHash}},
		{AuthUserGrantRole: &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"}},
		{AuthEnable: &pb.AuthEnableRequest{}},
	} {
		r.Header = &pb.RequestHeader{ID: m.NextID()}
		data, _ := proto.Marshal(r)
		_, _, err = m.Propose(ctx, r.Header.ID, data)
		inprocess.Must(t, err)
	}
	loggedFor("3.4") // authentication keeps the older versions out
}
