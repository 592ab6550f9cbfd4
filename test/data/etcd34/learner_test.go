//go:build long

package etcd34

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// withLearner starts a member and its learner from a binary, "" for Pando.
func withLearner(t *testing.T, binary string) (c *cluster.Cluster, learner uint64) {
	t.Helper()
	c = cluster.Start(t, cluster.Options{Size: 1, Binary: cluster.At(t, binary), Args: v2, Direct: true})
	m := c.Spare()
	added, err := content.Connect(t, c.Members()[0].Endpoint).MemberAddAsLearner(t.Context(), []string{m.PeerURL})
	must.Succeed(t, err)
	c.Added(m)
	m.Start()
	return c, added.Member.ID
}

// TestTakeoverAfterPromotion: etcd's promotion of a learner takes a v2 index, on which a later
// compare-and-swap depends.
func TestTakeoverAfterPromotion(t *testing.T) {
	t.Parallel()
	c, learner := withLearner(t, etcd)
	first := c.Members()[0].Endpoint
	client := content.Connect(t, first)
	server.Await(t, "the promotion", cluster.Patience, func() error {
		_, err := client.MemberPromote(t.Context(), learner)
		return err
	})
	index := strconv.FormatUint(server.Put(t, first, "/k", "old").Node.ModifiedIndex, 10)
	do(t, first, http.MethodPut, keys.Path("/k", "prevIndex", index), "value", "new")
	exchange(t, c, "")
	for _, m := range c.Members() {
		if a := do(t, m.Endpoint, http.MethodGet, keys.Path("/k", "quorum", "true")); a.Node.Value != "new" {
			t.Errorf("the acknowledged write is gone: %v", a)
		}
	}
}

// TestLearnerGoesOnAlone: --force-new-cluster makes a voter of a learner that is all that is left.
func TestLearnerGoesOnAlone(t *testing.T) {
	t.Parallel()
	c, _ := withLearner(t, etcd)
	learner := c.Members()[1]
	c.KillAll()
	learner.Become(cluster.At(t, ""))
	learner.Start("--force-new-cluster")
	server.Put(t, learner.Endpoint, "/k", "v")
}

// TestLearnerStaysAcrossPrograms: a learner of etcd is a standby here, and one of Pando a learner there.
func TestLearnerStaysAcrossPrograms(t *testing.T) {
	t.Parallel()
	for _, programs := range [][]string{{etcd, ""}, {"", etcd}} {
		c, learner := withLearner(t, programs[0])
		client := content.Connect(t, c.Members()[0].Endpoint)
		if _, err := client.Put(t.Context(), "a", "1"); err != nil {
			t.Fatal(err)
		}
		c.StopAll()
		launchAs(t, c, programs[1])
		_, err := content.Connect(t, c.Members()[1].Endpoint).Put(t.Context(), "a", "2")
		if err == nil || !strings.Contains(err.Error(), "not supported for learner") {
			t.Errorf("%q: a put at the learner: %v", programs, err)
		}
		client = content.Connect(t, c.Members()[0].Endpoint)
		server.Await(t, "the promotion", cluster.Patience, func() error {
			_, err := client.MemberPromote(t.Context(), learner)
			return err
		})
	}
}

// TestAlarmOfEtcdHolds: it refuses puts until it is disarmed, and /health has the body of etcd 3.
func TestAlarmOfEtcdHolds(t *testing.T) {
	t.Parallel()
	c := etcdCluster(t, 1)
	m := c.Members()[0]
	alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 1, Alarm: pb.AlarmType_NOSPACE}
	maintenance := pb.NewMaintenanceClient(content.Connect(t, m.Endpoint).ActiveConnection())
	if _, err := maintenance.Alarm(t.Context(), alarm); err != nil {
		t.Fatal(err)
	}
	// Hash commits the database. etcd is too young to have written its version there otherwise.
	if _, err := maintenance.Hash(t.Context(), &pb.HashRequest{}); err != nil {
		t.Fatal(err)
	}
	exchange(t, c, "")
	health := func(want string) {
		t.Helper()
		if r, err := m.Request(cluster.Patience, http.MethodGet, "/health", ""); err != nil || strings.TrimSpace(string(r.Body)) != want {
			t.Errorf("/health: %v, %v", r, err)
		}
	}
	client := content.Connect(t, m.Endpoint)
	if _, err := client.Put(t.Context(), "a", "1"); !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Errorf("a put: %v", err)
	}
	health(`{"health":"false","reason":"ALARM NOSPACE"}`)
	if _, err := client.AlarmDisarm(t.Context(), &clientv3.AlarmMember{}); err != nil {
		t.Fatal(err)
	}
	putV3(t, m, "a", 1)
	health(`{"health":"true"}`)
}
