//go:build long

package etcd3

import (
	"strings"
	"testing"

	"pando/test/harness/server"
)

// switchAll stops all members, and starts another program on each.
func (s *site) switchAll(program string) {
	s.t.Helper()
	for _, n := range s.nodes {
		s.stop(n)
	}
	for _, n := range s.nodes {
		s.launch(n, program)
	}
	s.agree()
}

// grow adds a Pando, and waits until it votes.
func (s *site) grow(through *node) {
	s.t.Helper()
	n := s.add(through, false)
	s.start(n, runsPando)
	server.Until(s.t, "the promotion", func() bool { return !s.status(n).IsLearner })
	s.agree()
}

// takeOverOne returns a lone Pando on a directory of etcd.
func takeOverOne(t *testing.T) (*site, *node) {
	s := newSite(t)
	a := s.begin(1)[0]
	s.agree()
	s.switchAll(runsPando)
	return s, a
}

// TestPromotionLocksEtcdOut: etcd would panic over that entry. A clean stop lets it in again.
func TestPromotionLocksEtcdOut(t *testing.T) {
	t.Parallel()
	s, a := takeOverOne(t)
	s.grow(a)
	a.Kill()
	s.launch(a, s.etcd)
	a.Exits(t, 1, ".touch: is a directory")
	s.start(a, runsPando)
	s.agree()
	s.switchAll(s.etcd)
}

// TestStopWarnsOfANewMember, unless it was added as a learner: etcd can promote that one.
func TestStopWarnsOfANewMember(t *testing.T) {
	t.Parallel()
	s, a := takeOverOne(t)
	for _, learner := range []bool{true, false} {
		s.add(a, learner)
		s.stop(a)
		if warns := strings.Contains(a.Log(), "does not vote yet"); warns == learner {
			t.Errorf("added as a learner: %t; a warning: %t", learner, warns)
		}
		s.nodes = s.nodes[:1] // the new one never runs
		s.start(a, runsPando)
	}
}

// TestStoppedMove: all members change together, and back again after the members have changed. It
// holds for etcd 3.6 and 3.7 too, which refuse a live move.
func TestStoppedMove(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	etcds := s.begin(3)
	a, c := etcds[0], etcds[2]
	s.agree()
	if version := s.status(a).Version; !strings.HasPrefix(version, "3.4.") && !strings.HasPrefix(version, "3.5.") {
		run(t, 0, "migrate check --endpoints "+a.Endpoint, "can move stopped")
		s.stop(c)
		run(t, 0, "migrate check --data-dir "+c.Dir, "can move stopped")
		s.refusedStart(c, "all members have to change together")
		s.start(c, s.etcd)
	}
	s.switchAll(runsPando)
	s.grow(a)
	s.remove(c, a)
	s.agree()
	s.switchAll(s.etcd)
	if list, err := s.stranger(a).MemberList(s.ctx); err != nil || len(list.Members) != 3 {
		t.Errorf("etcd's members: %v, %v", list, err)
	}
	s.switchAll(runsPando)
}
