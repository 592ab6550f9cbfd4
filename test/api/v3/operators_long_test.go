//go:build long

package v3

import (
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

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
