package raft

import (
	"math"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// The invariants of elections. A fork needs several rare events, so these check its causes.

// process is one life of a member.
type process struct {
	member uint64
	life   int
}

// commitment says that an entry was committed by a term at the latest.
type commitment struct{ index, term, by uint64 }

// leads checks that one process leads each term, that the term is on its disk, and that it holds
// every entry which was applied in an earlier term.
func (c *checker) leads(m *simMember) {
	l, self := m.node.loop, process{m.id, m.life}
	if other, known := c.leader[l.term]; known {
		if other != self {
			c.fail("the processes %v and %v both lead in term %d", other, self, l.term)
		}
		return
	}
	c.leader[l.term] = self
	if stored := m.syncedBallot().term; stored < l.term {
		c.fail("member %d leads in term %d, and its disk has term %d", m.id, l.term, stored)
	}
	for _, e := range slices.Backward(c.commitments) {
		if e.index <= l.applied {
			break
		}
		if term, _ := l.storage.Term(e.index); e.by < l.term && term != e.term {
			c.fail("member %d leads in term %d without the applied entry %d", m.id, l.term, e.index)
		}
	}
	m.s.elected(m)
}

// campaigns checks that a candidate has at most one membership change beyond its commit index.
// With two, the quorum that it counts need not overlap with the real one.
func (c *checker) campaigns(m *simMember) {
	l := m.node.loop
	commit, last := l.rn.BasicStatus().GetCommit(), l.storage.end().index
	if commit >= last {
		return
	}
	entries, _ := l.storage.Entries(commit+1, last+1, math.MaxUint64)
	changes := 0
	for _, e := range entries {
		if e.GetType() == raftpb.EntryConfChange {
			changes++
		}
	}
	if changes > 1 && !m.wiped {
		c.fail("member %d campaigns with %d membership changes beyond its commit index %d", m.id, changes, commit)
	}
}

// elected lets the faults happen that wait for a new leader.
func (s *simulation) elected(m *simMember) {
	if s.plan.echoes {
		s.echo(m)
	}
	if strike := s.onElection; strike != nil {
		s.onElection = nil
		s.nextStep(s.plan.delay(), func() { strike(m) })
	}
}
