//go:build long

package scenario

import (
	"strconv"
	"testing"
)

func TestScenario26ReadsOnAFollower(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	leader := c.AwaitLeader()
	follower := c.Without(leader)[0]
	const rounds = 200
	stale := 0
	for n := range rounds {
		value := strconv.Itoa(n)
		leader.MustPut("/a", value)
		if follower.Value("/a") != value {
			stale++
		}
		if a, err := follower.Get("/a", "quorum", "true"); err != nil || a.Node.Value != value {
			t.Fatalf("round %d, quorum read: %v, %v", n, a, err)
		}
		follower.MustPut("/b", value)
		if v := follower.Value("/b"); v != value {
			t.Fatalf("round %d, read where it was written: %q", n, v)
		}
	}
	t.Logf("%d of %d plain reads right after a write to the leader were stale", stale, rounds)

	follower.Pause()
	leader.MustPut("/a", "thawed")
	follower.Resume()
	holds(c, follower, "/a", "thawed", short)
	c.SameTree()
}
