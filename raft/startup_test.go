package raft

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// beyondPatience is many times what a member of a test cluster waits for a leader.
const beyondPatience = 10 * leaderPatience * time.Second

func (r *rig) staysUnready(why string) {
	r.t.Helper()
	select {
	case <-r.node.Ready():
		r.t.Fatalf("the member is ready although %s", why)
	case <-time.After(beyondPatience):
	}
}

func (c *cluster) closeAll() {
	for _, r := range c.rigs {
		r.close()
	}
}

// dropEntriesFor lets a member hear its leader, but get no entry.
func (c *cluster) dropEntriesFor(id uint64) {
	c.net.drop(func(m *raftpb.Message) bool { return m.GetTo() == id && len(m.GetEntries()) > 0 })
}

func TestRestartedMemberWaitsWhileItFollowsALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t)
		leader, late := c.rigs[c.leader()], c.aFollower()
		c.rigs[late].close()
		leader.mustPropose("missed")
		c.dropEntriesFor(late)
		c.start(late)
		c.rigs[late].staysUnready("it lacks an entry that was committed before its start")
		c.net.drop(nil)
		if got := c.rigs[late].ready().sm.texts(); len(got) != 1 {
			t.Errorf("the member is ready with %q", got)
		}
	})
}

func TestRestartedMemberKeepsWaitingOnceItHasSeenALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t)
		leader, late := c.rigs[c.leader()], c.aFollower()
		c.rigs[late].mustPropose("known")
		c.rigs[late].close()
		leader.mustPropose("missed")
		c.dropEntriesFor(late)
		c.start(late)
		c.rigs[late].staysUnready("it follows a leader")
		c.cutOff(late)
		c.rigs[late].staysUnready("only its link may have failed")
		c.closeAll()
		c.start(late)
		if got := c.rigs[late].ready().sm.texts(); len(got) != 1 {
			t.Errorf("the member is ready with %q", got)
		}
	})
}

func TestRestartedMemberWaitsUntilItIsConnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var connecting atomic.Bool
		connecting.Store(true)
		c := startTuned(t, func(_ uint64, cfg *Config) { cfg.Connecting = connecting.Load })
		c.rigs[1].mustPropose("old")
		c.closeAll()
		c.start(1)
		c.rigs[1].staysUnready("it could not have heard a leader")
		connecting.Store(false)
		c.rigs[1].ready()
	})
}

func TestEmptyMemberWithoutALeaderIsNeverReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t)
		c.closeAll()
		c.dirs[1] = t.TempDir()
		c.start(1)
		c.rigs[1].staysUnready("its directory was empty")
		c.rigs[1].close()
		c.start(1)
		c.rigs[1].staysUnready("it has only the entries that it wrote at its first start")
	})
}

// A joiner that was restarted halfway has entries of a leader, but no state to show.
func TestMemberThatHasNeverCaughtUpWaitsForALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startTuned(t, func(_ uint64, cfg *Config) {
			cfg.CaughtUpBefore = func(uint64) bool { return false }
		})
		c.rigs[1].mustPropose("old")
		c.closeAll()
		c.start(1)
		c.rigs[1].staysUnready("it has never caught up")
		c.start(2)
		c.rigs[1].ready()
	})
}
