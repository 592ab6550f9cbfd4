package tour

import (
	"fmt"
	"maps"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func TestThreeMembersKeepBothAPIsThroughKills(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Size: 3, Direct: true, Args: []string{"--snapshot-count", "20"}})
	written := map[string]string{}
	write(t, written, c.Members())

	leader := c.AwaitLeader()
	leader.Kill()
	write(t, written, c.Without(leader))
	leader.Start()

	c.KillAll()
	c.StartAll()
	for _, m := range c.Members() {
		server.Eventually(t, "a quorum read", func() error {
			inV2, inV3, err := read(t, m)
			if err == nil && !(maps.Equal(inV2, written) && maps.Equal(inV3, written)) {
				t.Fatalf("%v has %v in v2, and %v in v3; want %v", m, inV2, inV3, written)
			}
			return err
		})
	}
}

// write adds 30 keys to both APIs, through each of the members in turn.
func write(t *testing.T, written map[string]string, members []*cluster.Member) {
	v3 := content.Connect(t, cluster.Endpoints(members)...)
	for i := range 30 {
		key, value := fmt.Sprint("/k/", len(written)), fmt.Sprint("value ", len(written))
		server.Eventually(t, key, func() error {
			if _, err := members[i%len(members)].Put(key, value); err != nil {
				return err
			}
			_, err := v3.Put(server.Context(t), key, value)
			return err
		})
		written[key] = value
	}
}

// read returns a member's keys in both APIs, as of the last committed write.
func read(t *testing.T, m *cluster.Member) (inV2, inV3 map[string]string, err error) {
	listing, err := m.Get("/k", "quorum", "true")
	if err != nil {
		return nil, nil, err
	}
	all, err := content.Connect(t, m.Endpoint).Get(server.Context(t), "/k/", clientv3.WithPrefix())
	if err != nil {
		return nil, nil, err
	}
	inV2, inV3 = map[string]string{}, map[string]string{}
	listing.Node.Leaves(func(n *keys.Node) { inV2[n.Key] = n.Value })
	for _, kv := range all.Kvs {
		inV3[string(kv.Key)] = string(kv.Value)
	}
	return inV2, inV3, nil
}
