//go:build long

package etcd3

import (
	"strings"
	"testing"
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
	s.start(s.add(a, false), runsPando)
	s.agree()
	s.remove(c, a)
	s.agree()
	s.switchAll(s.etcd)
	if list, err := s.stranger(a).MemberList(s.ctx); err != nil || len(list.Members) != 3 {
		t.Errorf("etcd's members: %v, %v", list, err)
	}
	s.switchAll(runsPando)
}
