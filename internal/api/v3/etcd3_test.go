package v3

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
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

func TestPasswordIsLoggedOnlyBesideEtcd34(t *testing.T) {
	for _, version := range []string{"3.2", "3.3", "3.4", "3.5", ""} {
		c := &core{options: Options{Etcd3: moveFrom{version: version}}}
		logged, err := (&authServer{service: service{core: c}}).loggedPassword("secret", "random")
		if err != nil || (logged == "secret") != (version == "3.4") {
			t.Errorf("etcd %q: the logged password is %q, %v", version, logged, err)
		}
	}
}
