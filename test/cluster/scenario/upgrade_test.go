//go:build long

package scenario

import (
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestUpgradeToV3: under load, the members of a cluster that knows no v3 API are upgraded one after the other, on the same directories.
// The v3 API is refused until the last one is. After its first write, a member of the old version is refused, on its directory and as a
// new one, and the cluster goes on.
func TestUpgradeToV3(t *testing.T) {
	old, fresh := cluster.At(t, server.Release(t, server.BeforeV3)), cluster.At(t, "")
	c := cluster.Start(t, cluster.Options{Size: 3, Binary: old, Args: []string{"--snapshot-count", "100", "--event-history", "50000"}})
	r := newRig(t, c, 0, c.Members())
	defer r.end()
	for n, m := range c.Members() {
		r.acknowledge(30)
		m.Stop()
		m.Become(fresh)
		m.Start()
		c.AwaitLeader()
		if n == 2 {
			break
		}
		_, err := content.Connect(t, m.Endpoint).Put(t.Context(), "a", "1")
		if err == nil || !strings.Contains(err.Error(), "not capable: member m") || !strings.Contains(err.Error(), "upgrade it first") {
			t.Errorf("%d members are upgraded, and a v3 write gets %v", n+1, err)
		}
	}
	r.acknowledge(30)
	m, others := c.Members()[0], c.Members()[1:]
	client := content.Connect(t, cluster.Endpoints(others)...)
	put := func(value string) {
		t.Helper()
		c.Await("a v3 write", cluster.Patience, func() error {
			_, err := client.Put(t.Context(), "a", value)
			return err
		})
	}
	t.Run("on a directory from before", func(t *testing.T) {
		away := others[1]
		away.Stop()
		put("1")
		fill(t, m, "/fill", 10_500) // it needs a snapshot then
		away.Become(old)
		away.Launch()
		c.AwaitLeader(m, others[0]).AwaitLog("knows no v3 API, and this cluster has v3 keys: upgrade it")
		away.Kill()
		away.Become(fresh)
		away.Start()
	})
	t.Run("on its directory", func(t *testing.T) {
		m.Stop()
		m.Become(old)
		m.Launch()
		refused(t, m)
		put("2")
		m.Become(fresh)
		m.Start()
	})
	t.Run("as a new member", func(t *testing.T) {
		joining := c.Add(others[0])
		joining.Become(old)
		joining.Launch()
		refused(t, joining)
		put("3")
		c.Remove(joining, others[0])
	})
	r.acknowledge(30)
	r.judge()
	c.SameTree()
	want := content.ReadV3(t, m.Endpoint, 2)
	for _, o := range others {
		if d := want.Differs(content.ReadV3(t, o.Endpoint, 2)); d != "" {
			t.Errorf("%v and %v: %s", m, o, d)
		}
	}
}

// refused waits for the end of a process that does not start, and shows what its operator sees.
func refused(t *testing.T, m *cluster.Member) {
	t.Helper()
	m.Exits(1)
	lines := strings.Split(strings.TrimSpace(m.Log()), "\n")
	t.Log(strings.Join(lines[max(0, len(lines)-8):], "\n"))
}
