//go:build long

package etcd34

import (
	"context"
	"fmt"
	"strconv"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// etcdCluster starts a cluster of etcds. Members that are added later are Pandos.
func etcdCluster(t *testing.T, size int, args ...string) *cluster.Cluster {
	t.Helper()
	c := cluster.New(t, cluster.Options{Size: size, Binary: cluster.At(t, ""), Args: args, Insist: true, Direct: true})
	launchAs(t, c, etcd)
	return c
}

// launchAs starts all members from a binary, "" for Pando, and waits until they serve.
func launchAs(t *testing.T, c *cluster.Cluster, binary string) {
	t.Helper()
	for _, m := range c.Members() {
		m.Become(cluster.At(t, binary))
	}
	c.StartAll()
}

// exchange kills all members and starts them from another binary.
func exchange(t *testing.T, c *cluster.Cluster, binary string) {
	t.Helper()
	c.KillAll()
	launchAs(t, c, binary)
}

// putV3 writes n keys that begin with prefix.
func putV3(t *testing.T, m *cluster.Member, prefix string, n int) {
	t.Helper()
	client := content.Connect(t, m.Endpoint)
	for i := range n {
		if _, err := client.Put(t.Context(), prefix+strconv.Itoa(i), "x"); err != nil {
			t.Fatal(err)
		}
	}
}

// countV3 fails the test unless each member has so many v3 keys.
func countV3(t *testing.T, c *cluster.Cluster, want int64) {
	t.Helper()
	for _, m := range c.Members() {
		client := content.Connect(t, m.Endpoint)
		var found *clientv3.GetResponse
		c.Await(fmt.Sprint("an answer of ", m), cluster.Patience, func() (err error) {
			ctx, cancel := context.WithTimeout(t.Context(), cluster.Request)
			defer cancel()
			found, err = client.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithCountOnly())
			return err
		})
		if found.Count != want {
			t.Errorf("%v has %d v3 keys, want %d", m, found.Count, want)
		}
	}
}

// TestMemberBehindAtTakeover: a member needs a snapshot before it can publish that it is a Pando.
func TestMemberBehindAtTakeover(t *testing.T) {
	t.Parallel()
	c := etcdCluster(t, 3, "--snapshot-count", "20")
	leader := c.AwaitLeader()
	c.Without(leader)[0].Kill()
	putV3(t, leader, "a", 100)
	exchange(t, c, "")
	countV3(t, c, 100)
}

// TestMemberJoinsAfterTakeover: etcd has written no snapshot, and its log has no entry that opens the
// v3 API.
func TestMemberJoinsAfterTakeover(t *testing.T) {
	t.Parallel()
	c := etcdCluster(t, 1)
	first := c.Members()[0]
	putV3(t, first, "etcd", 3)
	exchange(t, c, server.Build(t))
	added := c.Add(first)
	added.Start()
	putV3(t, first, "pando", 2)
	countV3(t, c, 5)
	added.Kill()
	added.Start()
	countV3(t, c, 5)
}

// TestMemberWithoutKeysStops: 1.0.0 left a member without its v3 keys. After an upgrade
// it stops at the first entry that it would have to skip.
func TestMemberWithoutKeysStops(t *testing.T) {
	t.Parallel()
	c := etcdCluster(t, 1)
	first := c.Members()[0]
	putV3(t, first, "etcd", 3)
	exchange(t, c, server.Release(t, "1.0.0"))
	added := c.Add(first)
	added.Become(cluster.At(t, server.Release(t, "1.0.0")))
	added.Start()
	added.AwaitLog("snapshot written")
	c.Await("the promotion", cluster.Patience, func() error { return votersOnly(t, first) })
	first.MustPut("/after", "the promotion")
	c.SameTree()
	putV3(t, first, "pando", 1)
	c.KillAll()
	for _, m := range c.Members() {
		m.Become(cluster.At(t, ""))
	}
	first.Launch()
	for range 2 {
		added.Launch()
		added.AwaitLog("this member does not have them")
		if added.Wait(cluster.Patience) == nil {
			t.Fatal("the member ended with status 0")
		}
	}
}

// votersOnly returns an error while a member lists a learner.
func votersOnly(t *testing.T, m *cluster.Member) error {
	list, err := content.Connect(t, m.Endpoint).MemberList(t.Context())
	if err != nil {
		return err
	}
	for _, listed := range list.Members {
		if listed.IsLearner {
			return fmt.Errorf("%x is a learner", listed.ID)
		}
	}
	return nil
}
