package raft

import (
	"maps"
	"slices"
	"time"

	"pando/internal/host/fsys/fsystest"
	"pando/internal/network/admission"
)

// Faults that strike while a member still recovers from an earlier fault.

// slowLinks delays everything that is sent to a member, so that a catch-up takes many steps.
func (s *simulation) slowLinks(m *simMember) {
	s.trace.add(m, "has slow links")
	m.linkDelay = 20 * time.Millisecond << s.rng.IntN(4)
	s.undo(s.long(), func() { m.linkDelay = 0 })
}

// slowReturn stops a member for long, and disturbs its catch-up.
func slowReturn(s *simulation) {
	m := s.victim()
	if m == nil {
		return
	}
	m.crash(true)
	s.undo(s.while(), func() {
		m.startAgain()
		s.slowLinks(m)
		s.strikeDuringCatchUp(m)
	})
}

// strikeDuringCatchUp waits until a starting member follows a leader, and then causes another fault.
func (s *simulation) strikeDuringCatchUp(m *simMember) {
	s.nextStep(s.plan.about(50*time.Millisecond), func() {
		if m.node == nil || isClosed(m.node.Ready()) {
			return
		}
		leader := s.member(m.node.loop.leader)
		if leader == nil || leader.node == nil || m.node.loop.appliedTerm <= 1 {
			s.strikeDuringCatchUp(m)
			return
		}
		switch s.rng.IntN(4) {
		case 0:
			s.trace.add(m, "is cut off while it catches up")
			s.isolate([]uint64{m.id})
			s.undo(s.long(), func() { clear(s.net.cut) })
		case 1:
			crashAll(s)
		default:
			leader.crash(true)
			s.undo(s.long(), leader.startAgain)
		}
	})
}

// emptyDisk lets one follower fall behind. Then all members crash, and another member returns with an
// empty disk under its old ID. One disk is lost at a time, and only if every member knows that ID has run.
func emptyDisk(s *simulation) {
	behind, emptied := s.anyFollower(), s.victim()
	if behind == nil || behind == emptied || slices.ContainsFunc(s.members, (*simMember).isRecovering) {
		return
	}
	behind.stop()
	s.undo(s.while(), func() {
		if !s.closing {
			crashAll(s)
			s.trace.add(emptied, "has an empty disk")
			emptied.disk, emptied.wiped = fsystest.NewMemory(), true
			emptied.readiness, emptied.marked = readiness{}, false
			emptied.startAgain()
			s.slowLinks(behind)
			s.slowLinks(emptied)
			s.strikeDuringCatchUp(emptied)
		}
		behind.startAgain()
	})
}

// isRecovering reports whether a member is down, has not caught up, or lacks another member's record.
func (m *simMember) isRecovering() bool {
	return m.node == nil || !m.told || len(m.sm.published.Levels) < len(m.s.members)
}

// founding plays package founding and the roll call for one process. The decisions are those of
// package admission. A member counts as marked once it has applied any member's record.
type founding struct {
	admission.Abstention
	metMarked bool
}

func (m *simMember) witness() admission.Witness {
	started := slices.Sorted(maps.Keys(m.sm.published.Levels))
	return admission.Witness{
		ID: m.id, Blank: !m.readiness.ever, Followed: m.marked || len(started) > 0,
		Listed: m.sm.published.Members, Started: started,
	}
}

// opposes is Config.Opposes.
func (m *simMember) opposes(candidate, lastTerm uint64) bool {
	marked := m.marked || m.founding.metMarked
	return !m.readiness.ever && !m.founding.Supports(admission.Candidate{ID: candidate, LastTerm: lastTerm}, marked)
}

// meet is called for each message that arrives. A sender shows its mark only on the connections that it
// dials, so members with even IDs never see one, as behind a firewall.
func (m *simMember) meet(sender *simMember) {
	m.marked = m.marked || len(m.sm.published.Levels) > 0
	m.founding.metMarked = m.founding.metMarked || (sender.marked && m.id%2 == 1)
}

// callTheRoll lets a blank member ask the others every two seconds, while it has no leader.
func (m *simMember) callTheRoll() {
	m.after(2*time.Second, func() {
		if m.node == nil || m.readiness.ever {
			return
		}
		if l := m.node.loop; l.leader == 0 && !l.replaying() {
			m.founding.Hear(m.rollCall())
		}
		m.callTheRoll()
	})
}

func (m *simMember) rollCall() admission.RollCall {
	c := admission.RollCall{Self: m.witness(), Voters: m.node.loop.conf.GetVoters()}
	for _, other := range m.s.members {
		if other == m || !m.knows(other.id) {
			continue
		}
		if !m.s.lost(m.id, other.id) && !m.s.lost(other.id, m.id) && !other.paused && !other.node.loop.replaying() {
			c.Peers = append(c.Peers, other.witness())
		}
	}
	return c
}

// lostItsDisk reports whether a member runs on an emptied disk under its old ID, and has not caught up.
// Such a member still counts as failed.
func (m *simMember) lostItsDisk() bool { return m.wiped && !m.readiness.ever && m.s.repairs == nil }
