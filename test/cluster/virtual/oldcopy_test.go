//go:build long

package virtual

import (
	"fmt"
	"strings"
	"testing"

	"pando/test/harness/inprocess"
)

// runReverted grows a cluster from one member, and stops it. The first member then starts on an image
// from its time alone, and accepts a write of the key "meanwhile".
func runReverted(t *testing.T, story revertStory) {
	for _, s := range []setup{withInit, withRepair} {
		t.Run(string(s), func(t *testing.T) { runRevertedAfter(t, s, steps{foundAlone, restADay}, story) })
	}
}

type revertStory func(c *cluster, first *member, others []*member)

func runRevertedAfter(t *testing.T, s setup, youth steps, story revertStory) {
	run(t, s.options(), func(c *cluster) {
		youth.play(c)
		first := c.members[0]
		image := first.image()
		fillUp(c)
		first.lengthenLog(20)
		killAll(c)
		first.revert(image)
		first.start()
		first.put("meanwhile", "accepted")
		story(c, first, c.without(first))
	})
}

func (m *member) lengthenLog(entries int) {
	for range entries {
		m.put("busy", "1")
	}
}

func (m *member) restart(flags ...string) {
	inprocess.Must(m.c.t, m.kill())
	m.start(flags...)
}

// servesBeside starts other members. The server has to keep its keys, and to accept writes.
func (m *member) servesBeside(others ...*member) {
	m.c.t.Helper()
	m.c.heal(others...)
	m.c.pass(10)
	m.holds("meanwhile", "accepted")
	m.put("later", "accepted")
}

func TestOldCopyKeepsItsDataUntilItIsForced(t *testing.T) {
	runReverted(t, func(c *cluster, first *member, others []*member) {
		c.heal(others...)
		c.pass(10)
		ended := first.kill()
		killAll(c)
		for _, err := range []error{ended, first.tryStart("--repair=false"), first.tryStart()} {
			if !strings.Contains(fmt.Sprint(err), "is an old copy") {
				c.t.Fatalf("%v has not exited as an old copy: %v", first, err)
			}
		}
		first.start("--force-new-cluster")
		first.servesBeside(others...)
		first.restart()
		first.servesBeside(others...)
	})
}

// With etcd's flags, a server in its first hour gives way even to a cluster that has no leader.
func TestYoungOldCopyExitsForOnePeer(t *testing.T) {
	runRevertedAfter(t, withRepair, steps{foundAlone}, func(c *cluster, first *member, others []*member) {
		c.heal(others[0])
		c.pass(10)
		if err := first.kill(); !strings.Contains(fmt.Sprint(err), "is an old copy") {
			c.t.Fatalf("%v has not exited as an old copy: %v", first, err)
		}
		first.start("--force-new-cluster")
		first.servesBeside(others...)
	})
}

func TestServerThatWasRevertedOnPurposeKeepsServing(t *testing.T) {
	runReverted(t, func(c *cluster, first *member, others []*member) {
		c.note("one old peer calls")
		first.servesBeside(others[0])
		first.insist("GET", "/ui/cluster.json", "", "An earlier cluster still takes m1")

		c.note("the old quorum returns after the first minute")
		inprocess.Must(c.t, others[0].kill())
		c.pass(50)
		first.servesBeside(others...)

		c.note("the server restarts with the longer log")
		first.lengthenLog(150)
		first.restart()
		first.servesBeside(others...)
	})
}

func TestRestoredServerKeepsServingBesideTheOldQuorum(t *testing.T) {
	runReverted(t, func(c *cluster, first *member, others []*member) {
		c.members = []*member{first}
		restoreFirst(c)
		first.servesBeside(others...)
		first.restart()
		first.servesBeside(others...)
	})
}

// The old quorum has gained a member that the survivor does not know. The survivor would tell the other
// members that they were removed, so only the new member reaches it.
func TestForcedSurvivorKeepsServingBesideTheOldQuorum(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		survivor := c.members[0]
		c.pass(3)
		added := c.add(survivor)
		added.lengthenLog(20)
		survivor.restart("--force-new-cluster")
		survivor.put("meanwhile", "accepted")
		survivor.restart()
		survivor.servesBeside(survivor, added)
	})
}

// An ordinary restart looks like the start of an image with a learner.
func TestSoleVoterRestartsBesideItsStandby(t *testing.T) {
	run(t, usual(1), func(c *cluster) {
		voter, standby := c.members[0], c.newMember()
		voter.insist("POST", "/v3/cluster/member/add", fmt.Sprintf(`{"peerURLs":[%q],"isLearner":true}`, standby.peerURL()), "members")
		c.enlist(standby)
		startAll(c)
		voter.restart()
		c.compare()
		c.isolate(standby)
		voter.restart()
		c.probe([]*member{voter}, 3*c.election, func() { c.pass(5) }) // the roll call takes longer
		c.compare()
	})
}

func TestCloneAndOriginalKeepServing(t *testing.T) {
	run(t, withInit.options(), func(c *cluster) {
		foundAlone(c)
		original, clone := c.members[0], c.newMember()
		original.put("meanwhile", "accepted")
		clone.name, clone.dir, clone.bootstrap = original.name, original.image(), original.bootstrap
		fillUp(c)
		original.restart()
		clone.servesBeside(clone)
		original.servesBeside()
	})
}

// The server has the IDs, the name and the address of a member of another cluster, whose log is longer.
func TestOtherFoundingMakesNoOldCopy(t *testing.T) {
	runRefounded(t, func(c *cluster, first *member, others []*member) {
		inprocess.Must(c.t, first.kill())
		c.pass(24 * 3600)
		c.recover(others...)
		first.servesBeside(first)
	})
}
