package v3

import (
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

// TestFirstWriteOfAStoppedMoveSuitsOldEtcd: a late etcd may be admitted while that write is under way.
func TestFirstWriteOfAStoppedMoveSuitsOldEtcd(t *testing.T) {
	m, ctx := inprocess.Serving(t), t.Context()
	nested := []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{}}}}
	check := func(version string, first bool) {
		t.Helper()
		p := &proposer{core: &core{db: m.Database(), options: Options{Etcd3: moveFrom{version: version}}}}
		for txn, needs33 := range map[*pb.TxnRequest]bool{
			{Success: nested}: true,
			{Failure: nested}: true,
			{Compare: []*pb.Compare{{RangeEnd: []byte("z")}}}:    true,
			{Compare: []*pb.Compare{{Target: pb.Compare_LEASE}}}: true,
			{Compare: []*pb.Compare{{Target: pb.Compare_MOD}}}:   false,
		} {
			err := p.alikeInEtcd3(ctx, &pb.InternalRaftRequest{Txn: txn})
			if (err != nil) != (first && needs33 && version == "3.2") {
				t.Errorf("etcd %s, first write %v, %v: %v", version, first, txn, err)
			}
		}
		logged, err := (&authServer{service: service{core: p.core}}).loggedPassword("secret", "random")
		if err != nil || (logged == "secret") != first {
			t.Errorf("etcd %s, first write %v: the logged password is %q, %v", version, first, logged, err)
		}
	}
	check("3.2", true)
	check("3.3", true)

	_, err := m.Do(ctx, store.Command{Method: store.MethodPut, Path: "/0/version", Val: "3.3.0", OpensV3: true})
	inprocess.Must(t, err)
	put := &pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: m.NextID()}, Put: &pb.PutRequest{Key: []byte("k")}}
	data, _ := proto.Marshal(put)
	_, _, err = m.Propose(ctx, put.Header.ID, data)
	inprocess.Must(t, err)
	check("3.2", false)
	check("3.3", false)
}
