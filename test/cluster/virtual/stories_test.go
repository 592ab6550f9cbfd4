package virtual

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"pando/internal/host/fsys"
	"pando/internal/member/founding"
	"pando/test/harness/inprocess"
	"pando/test/harness/need"
)

const admitted = "joined while this one was away"

func TestUnknownCandidateIsElected(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		a, away, old := c.members[0], c.members[1], c.members[2]
		away.kill()
		added := c.replace(old, away)
		a.kill()
		c.recover(away, added)
		for _, e := range c.logs.FilterLoggerName(away.name + ".etcdserver").All() {
			if strings.Contains(fmt.Sprint(e.Message, e.ContextMap()), "pando recover") {
				c.t.Error("a member that is behind advises a recovery")
			}
		}
		c.compare()
	})
}

func TestUnknownLeaderSendsASnapshot(t *testing.T) {
	need.Long(t)
	run(t, usual(3), func(c *cluster) {
		away := c.members[0]
		away.kill() // while it runs, it may have applied more than its log files show as committed
		for _, old := range c.without(away) {
			c.replace(old, away)
		}
		c.outrun(away)
		c.compare()
		if c.logged("cannot be compared") > 0 {
			c.t.Error("the member has not compared its log with the leader's")
		}
	})
}

// A member was forced to go on alone. A later member of its former cluster still calls it.
func TestForcedMemberAdmitsNobodyOfItsFormerCluster(t *testing.T) {
	need.Long(t)
	run(t, usual(3), func(c *cluster) {
		forced := c.members[0]
		forced.kill()
		caller := c.add(forced)
		c.members = []*member{forced}
		forced.start("--force-new-cluster")
		second := c.add(caller)
		c.add(caller).kill()
		second.kill()
		c.network.Heal(forced.ip, caller.ip)
		c.network.Heal(caller.ip, forced.ip)
		c.pass(15)
		if c.logged(admitted) > 0 || c.logged("cannot admit a peer") == 0 {
			c.t.Error("the caller was not turned away")
		}
	})
}

// A learner never campaigns, and still has to notice that its leader is gone.
func TestLearnerFollowsAnUnknownLeader(t *testing.T) {
	run(t, usual(1), func(c *cluster) {
		first, learner := c.members[0], c.newMember()
		request := fmt.Sprintf(`{"peerURLs":[%q],"isLearner":true}`, learner.peerURL())
		first.insist("POST", "/v3/cluster/member/add", request, "members")
		c.enlist(learner)
		c.recover(c.members...)
		c.replace(first, learner)
		c.compare()
	})
}

// All members but one have lost their disks, founded the cluster again, and added a member.
func TestMemberOfAnotherFoundingStaysOut(t *testing.T) {
	need.Long(t)
	run(t, usual(5), func(c *cluster) {
		survivor, emptied := c.members[0], c.members[1:]
		c.pass(5) // all have the founding's mark
		survivor.kill()
		for _, m := range emptied {
			m.kill()
			inprocess.Must(c.t, os.RemoveAll(m.dir))
		}
		caller := c.add(survivor)
		c.pass(5)
		c.heal(survivor, caller)
		c.pass(15)
		if c.logged(admitted) > 0 || survivor.write() == nil {
			c.t.Error("the caller was admitted")
		}
	})
}

// Two members bootstrap an empty cluster beneath their mount points, before the third has booted.
func TestSurvivorOutlastsLateDisks(t *testing.T) {
	need.Long(t)
	run(t, usual(3), func(c *cluster) {
		survivor, late := c.members[0], c.members[1:]
		c.pass(5) // all have the founding's mark
		survivor.kill()
		for _, m := range late {
			m.kill()
			inprocess.Must(c.t, os.Rename(m.dir, m.dir+"-disk"))
		}
		c.heal(late...)
		c.pass(10)
		c.heal(c.members...)
		c.pass(10)
		if c.logged("another founding") == 0 {
			c.t.Fatal("the survivor has not met the empty cluster")
		}
		for _, m := range late {
			m.kill()
			inprocess.Must(c.t, os.RemoveAll(m.dir))
			inprocess.Must(c.t, os.Rename(m.dir+"-disk", m.dir))
		}
		c.recover(c.members...)
		c.compare()
	})
}

func TestSnapshotNeedsNoRoomForACopy(t *testing.T) {
	need.Test(t, need.Root())
	run(t, options{size: 3, election: time.Second, tight: true}, func(c *cluster) {
		c.hideLogs()
		c.outrun(c.members[0])
		c.members[2].kill()
		c.recover(c.members[:2]...)
		if c.logged("cannot be compared") == 0 {
			c.t.Error("no copy was due")
		}
		c.compare()
	})
}

// Two members have a write. One of them loses its disk, and must not elect the third.
func TestEmptiedMemberElectsNobody(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		behind, emptied, holder := c.members[0], c.members[1], c.members[2]
		c.pass(5) // all have the founding's mark
		behind.kill()
		c.recover(emptied, holder)
		holder.kill()
		emptied.kill()
		inprocess.Must(c.t, os.RemoveAll(emptied.dir))
		emptied.start()
		behind.start()
		c.pass(15)
		if behind.write() == nil {
			c.t.Fatal("a member without the last write was elected")
		}
		c.compare()
	})
}

func TestQuarantinedMemberHandsOnItsEntries(t *testing.T) {
	need.Long(t)
	run(t, usual(3), func(c *cluster) {
		behind, damaged, lost := c.members[0], c.members[1], c.members[2]
		c.quarantine(damaged)
		behind.kill()
		lost.setTimers()
		lost.kill()
		c.recover(behind, damaged)
		c.awaitProgress()
		c.compare()
	})
}

// A member that caught up by a snapshot is a witness again after the next comparison.
func TestCopyHelpsToQuarantineAfterAComparison(t *testing.T) {
	need.Long(t)
	run(t, usual(3), func(c *cluster) {
		copied, damaged := c.members[0], c.members[1]
		c.outrun(copied)
		c.pass(2)
		for range 25 { // so that the snapshot covers the last comparison
			c.await("a write", damaged.write)
		}
		c.quarantine(damaged)
	})
}

func TestResetsCauseNoElection(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		c.pass(2)
		changes := func() int { return c.logged("a new leader") + c.logged("is the leader") }
		before := changes()
		for i := range 12 {
			c.members[i%3].host.Reset()
			c.pass(1)
		}
		if changes() > before {
			c.t.Error("a member has given up a living leader")
		}
	})
}

// A round trip takes more than a second.
func TestDistantMembersConnect(t *testing.T) {
	need.Long(t)
	run(t, options{size: 3, election: 5 * time.Second}, func(c *cluster) {
		c.network.Delay(520 * time.Millisecond)
		a, away, old := c.members[0], c.members[1], c.members[2]
		added := c.replace(old, away)
		a.kill()
		c.recover(away, added)
		c.compare()
	})
}

// A single server has failed to note that it has caught up. Its log then looks like that of an emptied
// member which has received only the entries from before its cluster grew.
func TestSingleServerLeadsAlthoughItIsBlank(t *testing.T) {
	run(t, usual(1), func(c *cluster) {
		m := c.members[0]
		inprocess.Must(c.t, m.kill())
		founding.Load(fsys.OS, m.dir, c.log).SetBlank(true)
		c.compare()
	})
}
