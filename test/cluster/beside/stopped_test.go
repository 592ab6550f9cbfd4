//go:build long

package etcd3

import (
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

// switchAll stops all members, and starts another program on each.
func (g *rig) switchAll(program cluster.Binary) {
	g.t.Helper()
	g.StopAll()
	for _, m := range g.Members() {
		launch(m, program)
	}
	g.agree()
}

// grow adds a Pando, and waits until it votes.
func (g *rig) grow(through *cluster.Member) {
	g.t.Helper()
	m := g.add(through, false)
	start(m, g.pando)
	server.Until(g.t, "the promotion", func() bool { return !g.status(m).IsLearner })
	g.agree()
}

// takeOverOne returns a lone Pando on a directory of etcd.
func takeOverOne(t *testing.T) (*rig, *cluster.Member) {
	g := startWithoutV2(t, 1)
	a := g.Members()[0]
	g.agree()
	g.switchAll(g.pando)
	return g, a
}

// TestPromotionLocksEtcdOut: etcd would panic over that entry. A clean stop lets it in again.
func TestPromotionLocksEtcdOut(t *testing.T) {
	t.Parallel()
	g, a := takeOverOne(t)
	g.grow(a)
	a.Kill()
	launch(a, g.etcd)
	a.Process().Exits(t, 1, ".touch: is a directory")
	start(a, g.pando)
	g.agree()
	g.switchAll(g.etcd)
}

// TestStopWarnsOfANewMember, unless it was added as a learner: etcd can promote that one.
func TestStopWarnsOfANewMember(t *testing.T) {
	t.Parallel()
	g, a := takeOverOne(t)
	for _, learner := range []bool{true, false} {
		g.Removed(g.add(a, learner)) // the new member never runs
		a.Stop()
		if warns := strings.Contains(a.Log(), "does not vote yet"); warns == learner {
			t.Errorf("added as a learner: %t; a warning: %t", learner, warns)
		}
		start(a, g.pando)
	}
}

// TestStoppedMove: all members change together, and back again after the members have changed. It
// holds for etcd 3.6 and 3.7 too, which refuse a live move.
func TestStoppedMove(t *testing.T) {
	t.Parallel()
	g := startWithoutV2(t, 3)
	a, c := g.Members()[0], g.Members()[2]
	g.agree()
	if version := g.status(a).Version; !strings.HasPrefix(version, "3.4.") && !strings.HasPrefix(version, "3.5.") {
		run(t, 0, "migrate check --endpoints "+a.Endpoint, "can move stopped")
		c.Stop()
		run(t, 0, "migrate check --data-dir "+c.Dir, "can move stopped")
		g.refusedStart(c, "all members have to change together")
		start(c, g.etcd)
	}
	g.switchAll(g.pando)
	g.grow(a)
	g.remove(c, a)
	g.agree()
	g.switchAll(g.etcd)
	if list, err := g.at(a).MemberList(g.ctx); err != nil || len(list.Members) != 3 {
		t.Errorf("etcd's members: %v, %v", list, err)
	}
	g.switchAll(g.pando)
}
