//go:build long

package consistency

import (
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// TestTwoOfFiveElectNobody: one still counts three voters, and the other is quarantined and has the
// entries that add two more.
func TestTwoOfFiveElectNobody(t *testing.T) {
	t.Parallel()
	c, all := withKeys(t, cluster.Options{
		Size: 3, Insist: true, Args: []string{scrubOften, "--strict-reconfig-check=false"},
	})
	first, damaged, behind := all[0], all[1], all[2]
	behind.Stop()
	for range 2 {
		c.Add(first).Start()
		awaitVoters(t, first)
	}
	hasKey(t, damaged)
	alter(t, damaged, good, flipped)
	damaged.AwaitLog("serves no keys")
	damaged.Kill()
	majority := c.Without(damaged, behind)
	c.AwaitLeader(majority...).MustPut("/missed", "acknowledged")
	for _, m := range majority {
		m.Kill()
	}

	damaged.Launch()
	behind.Launch()
	timing.Hold(10 * cluster.Election)
	for _, m := range majority {
		m.Launch()
	}
	for _, m := range c.Without(damaged) {
		server.AwaitAnswer(t, m.Endpoint+"/v2/keys/missed?quorum=true", 200, "acknowledged")
	}
}

// awaitVoters waits until a member lists no learner.
func awaitVoters(t *testing.T, m *cluster.Member) {
	c := client(t, m)
	server.Until(t, "all members vote", func() bool {
		list, err := c.MemberList(server.Context(t))
		return err == nil && !slices.ContainsFunc(list.Members, (*pb.Member).GetIsLearner)
	})
}
