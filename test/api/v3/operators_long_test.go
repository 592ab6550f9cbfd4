//go:build long

package v3

import (
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// The member that was absent at the first write has a placeholder. Pando 1.0 gets nothing in that
// place, and this version does.
func TestThirdIsTooOld(t *testing.T) {
	t.Parallel()
	c, third := twoOfThree(t)
	third.Become(cluster.At(t, server.Release(t, "1.0.0")))
	third.Launch()
	for _, m := range c.Without(third) {
		m.AwaitLog("runs pando 1.0")
		m.MustPut("/k", "written")
	}
	if strings.Contains(third.Log(), "published") {
		t.Errorf("1.0.0 has taken part:\n%s", third.Log())
	}
	third.Kill()
	third.Become(cluster.At(t, ""))
	third.Start()
	sameKeys(t, c)
	c.SameTree()
}

// TestStandbyOutlastsTheRelease: a member that ran 1.0 when the learner was added leads after its upgrade.
// 1.12.0 is the last release that admits such a member.
func TestStandbyOutlastsTheRelease(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{
		Size: 3, Direct: true, Binary: cluster.At(t, server.Release(t, "1.12.0")), Args: []string{"--snapshot-count", "5"},
	})
	voters, leader := c.Members(), c.AwaitLeader()
	old := c.Without(leader)[0]
	old.Stop()
	old.Become(cluster.At(t, server.Release(t, "1.0.0")))
	old.Start()
	_, id := addStandby(t, c, leader)
	for range 20 {
		old.MustPut("/until", "a snapshot covers the addition")
	}
	old.Stop() // first, because 1.0 would promote the learner if it became the leader
	for _, m := range voters {
		if m != old {
			m.Stop()
		}
		m.Become(cluster.At(t, ""))
	}
	for _, m := range voters {
		m.Launch()
	}
	c.AwaitReady(voters...)
	c.MoveLeader(old)
	overtake(t, c, old, id)
	promote(t, c, leader, id)
}

func timeLeft(t *testing.T, m *cluster.Member, id clientv3.LeaseID) int64 {
	t.Helper()
	client := content.Connect(t, m.Endpoint)
	defer client.Close()
	r, err := client.TimeToLive(server.Context(t), id)
	if err != nil {
		t.Fatal(err)
	}
	return r.TTL
}

// awaitCheckpoint waits until the leader has written an entry by itself.
func awaitCheckpoint(t *testing.T, leader *cluster.Member) {
	t.Helper()
	client := content.Connect(t, leader.Endpoint)
	applied := func() uint64 {
		r, err := client.Status(server.Context(t), leader.Endpoint)
		if err != nil {
			t.Fatal(err)
		}
		return r.RaftAppliedIndex
	}
	before := applied()
	server.Until(t, "a checkpoint", func() bool { return applied() > before })
}

// TestLeaseCheckpoints: the time that a lease has left outlasts its leader and a restart of all
// members, and so does a renewal. The long grace keeps later leaders from writing checkpoints.
func TestLeaseCheckpoints(t *testing.T) {
	t.Parallel()
	for _, gate := range []string{"LeaseCheckpoint=true", "LeaseCheckpoint=false"} {
		t.Run("restart with "+gate, func(t *testing.T) { testLeaseCheckpoints(t, gate) })
	}
}

func testLeaseCheckpoints(t *testing.T, gateAfterRestart string) {
	t.Parallel()
	const ttl, grace, lost = 9000, 600, 5
	c := three(t, "--feature-gates", "LeaseCheckpoint=true", "--corrupt-check-time", "0", "--ttl-grace", "600s")
	leader := c.AwaitLeader()
	next := c.Without(leader)[0]
	client := content.Connect(t, next.Endpoint)
	id := grantFor(t, client, ttl).ID
	renew(t, client, id)
	server.Until(t, "the lease to age", func() bool { return timeLeft(t, leader, id) < ttl-lost })
	awaitCheckpoint(t, leader)
	c.MoveLeader(next)
	if left := timeLeft(t, next, id); left > ttl+grace-lost {
		t.Errorf("at the next leader it has %d s", left)
	}
	c.KillAll()
	for _, m := range c.Members() {
		m.Args = []string{"--feature-gates", gateAfterRestart}
	}
	c.StartAll()
	if left := timeLeft(t, next, id); left > ttl+grace-lost {
		t.Errorf("after a restart it has %d s", left)
	}
	began := time.Now()
	follower := c.Without(c.AwaitLeader())[0]
	renew(t, content.Connect(t, follower.Endpoint), id)
	c.MoveLeader(follower)
	left := timeLeft(t, follower, id)
	if earliest := began.Add((ttl + grace - 1) * time.Second); time.Now().Add(time.Duration(left) * time.Second).Before(earliest) {
		t.Errorf("after a renewal it has %d s", left)
	}
}
