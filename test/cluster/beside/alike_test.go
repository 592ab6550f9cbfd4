//go:build long

package beside

import (
	"errors"
	"math"
	"net/http"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
)

// TestWhatEtcdForgets: Pando proposes nothing that an etcd would lose or change when it restarts.
func TestWhatEtcdForgets(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 2)
	pando := g.Members()[1]
	g.exchange(pando, g.pando)
	g.agree()
	leases := pb.NewLeaseClient(g.at(pando).ActiveConnection())
	for _, id := range []int64{-1, math.MaxInt64} {
		_, err := leases.LeaseGrant(g.ctx, &pb.LeaseGrantRequest{ID: id, TTL: 60})
		if status.Code(err) != codes.FailedPrecondition {
			t.Errorf("lease %d: %v", id, err)
		}
	}
	for _, target := range []string{
		keys.Path("/\xff", "value", "v"), keys.Path("/k", "value", "\xff"), keys.Path("/last", "prevValue", "\xff"),
	} {
		reply, err := pando.Request(cluster.Request, http.MethodPut, target, "")
		if err != nil || reply.Status != http.StatusBadRequest {
			t.Errorf("%s: %v, %v", target, reply, err)
		}
	}
}

// TestNestedPutWithoutSpace: etcd 3.4 carries it out in spite of the alarm, so Pando has to as well.
func TestNestedPutWithoutSpace(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 2)
	etcd, pando := g.Members()[0], g.Members()[1]
	g.exchange(pando, g.pando)
	g.agree()
	alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: g.id(etcd), Alarm: pb.AlarmType_NOSPACE}
	if _, err := pb.NewMaintenanceClient(g.at(etcd).ActiveConnection()).Alarm(g.ctx, alarm); err != nil {
		t.Fatal(err)
	}
	nested := clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut("k", "1")}, nil)
	if _, err := g.at(pando).Txn(g.ctx).Then(nested).Commit(); !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Errorf("through Pando: %v", err)
	}
	if _, err := g.at(etcd).Txn(g.ctx).Then(nested).Commit(); err != nil && !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Fatal(err)
	}
	if _, err := g.at(pando).AlarmDisarm(g.ctx, &clientv3.AlarmMember{}); err != nil {
		t.Fatal(err)
	}
	g.agree()
}
