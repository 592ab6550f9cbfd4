//go:build long

package etcd34

import (
	"context"
	"fmt"
	"strconv"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/server/content"
)

// etcdCluster starts a cluster of etcds. Members that are added later are Pandos.
func etcdCluster(t *testing.T, size int, args ...string) *cluster.Cluster {
	t.Helper()
	c := cluster.New(t, cluster.Options{Size: size, Binary: cluster.At(t, ""), Args: args, Insist: true})
	launchAs(t, c, etcd)
	return c
}

// launchAs starts all members from a binary, "" for Pando, and waits until they serve.
func launchAs(t *testing.T, c *cluster.Cluster, binary string) {
	t.Helper()
	for _, m := range c.Members() {
		m.Become(cluster.At(t, binary))
		m.Launch()
	}
	c.AwaitReady(c.Members()...)
}

// exchange stops all members and starts them from another binary.
func exchange(t *testing.T, c *cluster.Cluster, binary string) {
	t.Helper()
	for _, m := range c.Members() {
		m.Kill()
	}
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
