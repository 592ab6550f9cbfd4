//go:build long

package etcd3

import (
	"context"
	"errors"
	"math"
	"net/http"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/must"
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
		reply, err := pando.Request(cluster.Patience, http.MethodPut, target, "")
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
	alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: g.ids[etcd], Alarm: pb.AlarmType_NOSPACE}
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

// TestShortestLease: an etcd with a long election timeout grants more than its entry says.
func TestShortestLease(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 2, "--election-timeout", "2000")
	etcd, pando := g.Members()[0], g.Members()[1]
	g.exchange(pando, g.pando)
	g.lead(pando)
	g.ask(etcd, "a lease that is renewed in time", func(ctx context.Context, c *clientv3.Client) error {
		granted, err := c.Grant(ctx, 1)
		if err != nil {
			return err
		}
		renewed, err := g.at(pando).KeepAliveOnce(ctx, granted.ID)
		if err == nil && (granted.TTL != 3 || renewed.TTL != 3) {
			t.Errorf("granted for %d s, renewed for %d s", granted.TTL, renewed.TTL)
		}
		return err
	})
}

// TestLastVoter: etcd ends at the entry that removes it, so a learner does not pass that on.
func TestLastVoter(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 1, "--strict-reconfig-check=false")
	etcd := g.Members()[0]
	pando := g.addLearner(etcd, g.pando)
	pando.AwaitLog("ready to serve client requests")
	reply, err := pando.Request(2*cluster.Request, http.MethodDelete, "/v2/members/"+etcd.ID(etcd), "")
	if err != nil || !strings.Contains(reply.String(), "last member") {
		t.Errorf("%v, %v", reply, err)
	}
	g.put(etcd, "after", "1")
}

// TestRevokeUnderAlarm: etcd checks no rights then, so Pando does before it proposes.
func TestRevokeUnderAlarm(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 2, "--bcrypt-cost=4")
	etcd, pando := g.Members()[0], g.Members()[1]
	g.exchange(pando, g.pando)
	g.agree()
	as := func(m *cluster.Member, user string) context.Context {
		login, err := pb.NewAuthClient(g.at(m).ActiveConnection()).
			Authenticate(g.ctx, &pb.AuthenticateRequest{Name: user, Password: "secret"})
		must.Succeed(t, err)
		return metadata.AppendToOutgoingContext(g.ctx, rpctypes.TokenFieldNameGRPC, login.Token)
	}
	client := g.at(etcd)
	lease, err := client.Grant(g.ctx, 600)
	must.Succeed(t, err)
	g.put(etcd, "leased", "1", clientv3.WithLease(lease.ID))
	must.Return(t)(client.UserAdd(g.ctx, "ann", "secret"))
	g.addRoot(etcd)
	g.enableAuth(etcd)
	root := as(etcd, "root")
	alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 1, Alarm: pb.AlarmType_NOSPACE}
	must.Return(t)(pb.NewMaintenanceClient(client.ActiveConnection()).Alarm(root, alarm))
	if _, err := g.at(pando).Revoke(as(pando, "ann"), lease.ID); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("ann revokes the lease: %v", err)
	}
	if got, err := client.Get(root, "leased"); err != nil || got.Count != 1 {
		t.Errorf("etcd has %v, %v", got, err)
	}
}
