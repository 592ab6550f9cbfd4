package v3

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// addStandby asks for a learner through a member, and starts it.
func addStandby(t *testing.T, c *cluster.Cluster, through *cluster.Member) (*cluster.Member, uint64) {
	t.Helper()
	m := c.Spare()
	added, err := content.Connect(t, through.Endpoint).MemberAddAsLearner(server.Context(t), []string{m.PeerURL})
	if err != nil {
		t.Fatal(err)
	}
	c.Await("all members to list it", cluster.Patience, func() error {
		for _, other := range c.Members() {
			if other.Running() && len(other.List()) != len(added.Members) {
				return fmt.Errorf("%v does not", other)
			}
		}
		return nil
	})
	c.Added(m)
	m.Start()
	m.AwaitLog("ready to serve client requests")
	return m, added.Member.ID
}

// awaitLearners waits until exactly these members are learners.
func awaitLearners(t *testing.T, c *cluster.Cluster, at *cluster.Member, want ...uint64) {
	t.Helper()
	client := content.Connect(t, at.Endpoint)
	c.Await("the learners", cluster.Patience, func() error {
		list, err := client.MemberList(server.Context(t))
		if err != nil {
			return err
		}
		var got []uint64
		for _, m := range list.Members {
			if m.IsLearner {
				got = append(got, m.ID)
			}
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Errorf("they are %x, not %x", got, want)
		}
		return nil
	})
}

// overtake adds a member that promotes itself. By then the leader has passed the standby over.
func overtake(t *testing.T, c *cluster.Cluster, through *cluster.Member, standby uint64) *cluster.Member {
	t.Helper()
	m := c.Add(through)
	m.Start()
	awaitLearners(t, c, through, standby)
	return m
}

func promote(t *testing.T, c *cluster.Cluster, through *cluster.Member, id uint64) {
	t.Helper()
	client := content.Connect(t, through.Endpoint)
	c.Await("the promotion", cluster.Patience, func() error {
		_, err := client.MemberPromote(server.Context(t), id)
		if err != nil && !errors.Is(err, rpctypes.ErrMemberLearnerNotReady) {
			t.Fatal(err)
		}
		return err
	})
}

func expectPage(t *testing.T, m *cluster.Member, target string, status int, text string) {
	t.Helper()
	r, err := m.Request(cluster.Patience, http.MethodGet, target, "")
	if err != nil || r.Status != status || !strings.Contains(string(r.Body), text) {
		t.Errorf("%v %s: %v, %v; want %d and %q", m, target, r, err, status, text)
	}
}

func idOf(t *testing.T, m *cluster.Member) uint64 {
	t.Helper()
	id, err := strconv.ParseUint(m.ID(m), 16, 64)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// TestStandby: a learner that was asked for stays one, across new peer URLs and a restart, until it
// is promoted.
func TestStandby(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1, Binary: cluster.At(t, "")})
	first, ctx := c.Members()[0], server.Context(t)
	client := content.Connect(t, first.Endpoint)
	if _, err := client.Put(ctx, "a", "1"); err != nil {
		t.Fatal(err)
	}
	standby, id := addStandby(t, c, first)
	if log := standby.Log(); strings.Contains(log, "failed to find remote peer") || strings.Contains(log, "refused a request") {
		t.Errorf("it has joined with warnings:\n%s", log)
	}
	checkStandby(t, standby)
	if _, err := client.MemberUpdate(ctx, id, []string{standby.PeerURL}); err != nil {
		t.Fatal(err)
	}
	first.Kill()
	first.Start()
	first.AwaitLog("established TCP streaming connection with remote peer")
	second := overtake(t, c, first, id)

	if _, err := client.MemberPromote(ctx, idOf(t, first)); !errors.Is(err, rpctypes.ErrMemberNotLearner) {
		t.Errorf("the promotion of a voter: %v", err)
	}
	if _, err := client.MemberPromote(ctx, 12); !errors.Is(err, rpctypes.ErrMemberNotFound) {
		t.Errorf("the promotion of nobody: %v", err)
	}
	promote(t, c, second, id)
	awaitLearners(t, c, standby)
	expectPage(t, standby, "/readyz", http.StatusOK, "ok")
}

// checkStandby expects what a learner of etcd answers. The cluster has one key.
func checkStandby(t *testing.T, m *cluster.Member) {
	t.Helper()
	client, ctx := content.Connect(t, m.Endpoint), server.Context(t)
	if r, err := client.Get(ctx, "a", clientv3.WithSerializable()); err != nil || r.Count != 1 {
		t.Errorf("a serializable read: %v, %v", r, err)
	}
	if r, err := client.Status(ctx, m.Endpoint); err != nil || !r.IsLearner {
		t.Errorf("the status: %v, %v", r, err)
	}
	watch, err := pb.NewWatchClient(client.ActiveConnection()).Watch(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for what, err := range map[string]error{
		"a put":               second(client.Put(ctx, "a", "2")),
		"a linearizable read": second(client.Get(ctx, "a")),
		"a watch":             second(watch.Recv()),
	} {
		if err == nil || !strings.Contains(err.Error(), "rpc not supported for learner") {
			t.Errorf("%s: %v", what, err)
		}
	}
	expectPage(t, m, "/readyz", http.StatusServiceUnavailable, "[-]non_learner failed")
	expectPage(t, m, "/livez", http.StatusOK, "ok")
}
