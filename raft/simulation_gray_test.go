package raft

import (
	"slices"
	"time"
)

// Faults that outlast an election, and faults of several steps.

// long is how long such a fault lasts: about five election timeouts.
func (s *simulation) long() time.Duration { return 2*time.Second + s.plan.about(3*time.Second) }

// anyFollower returns a running member that does not lead, or nil.
func (s *simulation) anyFollower() *simMember {
	if m := s.anyRunning(); m != nil && !m.node.loop.leading {
		return m
	}
	return nil
}

func absence(s *simulation) {
	if m := s.victim(); m != nil {
		m.crash(true)
		s.undo(s.long(), m.startAgain)
	}
}

func longCut(s *simulation) { s.cutFor(s.long()) }

// slowStateMachine lets a member apply much later than it commits.
func slowStateMachine(s *simulation) {
	if m := s.victim(); m != nil {
		s.trace.add(m, "applies slowly")
		m.slowApply = time.Millisecond << s.rng.IntN(10)
		s.undo(s.long(), func() { m.slowApply = 0 })
	}
}

// resize makes two members of one, or one of two, once the last change is complete. The leader
// often applies the change late.
func resize(s *simulation) {
	leader, all := s.leader(), s.current()
	joins := func(m *simMember) bool { return m.node == nil || !m.told }
	if leader == nil || len(all) == 0 || leader.node.loop.membership.current != nil || slices.ContainsFunc(all, joins) {
		return
	}
	i := s.rng.IntN(len(all))
	leaving, heir := all[i], all[(i+1)%len(all)]
	if leaving == leader && heir != leader && s.rng.IntN(4) > 0 {
		heir.quarantined, heir.shunned = true, true // so the leader still leads after its removal
		s.after(time.Second, func() { heir.quarantined = false })
		leader.slowApply = 0
	} else if s.rng.IntN(4) > 0 {
		leader.slowApply = 16 * time.Millisecond << s.rng.IntN(4)
		s.undo(s.while()/2, func() { leader.slowApply = 0 })
	}
	if len(all) == 1 {
		addMember(s)
	} else {
		s.change(leader, RemoveMember, leaving.id, func(error) {})
	}
}

// deafFollower still forwards its writes, but learns only later what became of them, perhaps
// from a snapshot and another leader.
func deafFollower(s *simulation) {
	leader, deaf := s.leader(), s.anyFollower()
	if leader == nil || deaf == nil {
		return
	}
	s.trace.add(nil, "%d does not reach %d", leader.id, deaf.id)
	link := [2]uint64{leader.id, deaf.id}
	s.net.cut[link] = true
	s.undo(s.while(), func() { delete(s.net.cut, link) })
}

func hangDisk(s *simulation) {
	if m := s.victim(); m != nil {
		m.hang()
		s.undo(s.long(), m.releaseDisk)
	}
}

func (m *simMember) hang() {
	m.s.trace.add(m, "has a hung disk")
	m.hung = true
}

func (m *simMember) releaseDisk() {
	m.hung = false
	for _, do := range m.onDisk {
		m.after(0, do)
	}
	m.onDisk = nil
}

// afterDisk is after for work that does not end while the disk hangs.
func (m *simMember) afterDisk(d time.Duration, do func()) {
	m.after(d, func() {
		if m.hung {
			m.onDisk = append(m.onDisk, do)
		} else {
			do()
		}
	})
}

func quarantine(s *simulation) {
	if m := s.victim(); m != nil {
		m.quarantine()
		s.undo(3*s.long(), func() { m.quarantined = false })
	}
}

// quarantine may stay unknown to the others, as it does to those that have missed the comparison.
func (m *simMember) quarantine() {
	m.s.trace.add(m, "is quarantined")
	m.quarantined, m.shunned = true, m.s.plan.choose(3) < 2
}

// simRoster is what a member knows about the others.
type simRoster struct{ m *simMember }

func (simRoster) Name(id uint64) string { return FormatID(id) }
func (simRoster) Standby(uint64) bool   { return false }
func (r simRoster) Quarantined() bool   { return r.m.quarantined }

func (r simRoster) Site(id uint64) string { return r.m.s.plan.siteOf(id) }

func (r simRoster) Barred(id uint64) bool {
	other := r.m.s.member(id)
	return other.quarantined && (other.shunned || other == r.m)
}

// quarantineAhead leaves the last entries with a quarantined member, whose restart may put them
// before its snapshot.
func quarantineAhead(s *simulation) {
	ahead, behind := s.victim(), s.anyFollower()
	if behind == nil || ahead == behind {
		return
	}
	behind.crash(false)
	ahead.node.RequestSnapshot()
	s.nextStep(s.while()/4, func() {
		ahead.quarantine()
		s.runOnly(func(m *simMember) bool { return m == behind })
		ahead.startAgain()
	})
}

// changeWhileAway makes two membership changes that a member misses.
func changeWhileAway(s *simulation) {
	away := s.anyFollower()
	if away == nil {
		return
	}
	away.crash(true)
	s.undo(2*s.long(), away.startAgain)
	addMember(s)
	second := []fault{addMember, removeMember}[s.rng.IntN(2)]
	s.nextStep(s.while(), func() { second(s) })
}

// swapRunning stops most members that run, and starts the rest.
func swapRunning(s *simulation) {
	s.runOnly(func(m *simMember) bool { return m.node == nil || s.rng.IntN(4) == 0 })
}

func (s *simulation) runOnly(chosen func(*simMember) bool) {
	for _, m := range s.current() {
		if chosen(m) {
			m.startAgain()
		} else if m.node != nil {
			m.crash(true)
			s.undo(s.long(), m.startAgain)
		}
	}
}

// isolateNewLeader cuts the next leader off just after its election, and then restarts it.
func isolateNewLeader(s *simulation) {
	s.onElection = func(m *simMember) {
		s.trace.add(m, "is cut off")
		s.isolate([]uint64{m.id})
		s.undo(s.while(), func() {
			if m.node != nil {
				m.crash(true)
			}
			clear(s.net.cut)
			m.startAgain()
		})
	}
}

// program is what a machine runs. The simulation only models the older ones: they are this code
// without some of its abilities. Other tests show what the real ones do.
type program string

const (
	thisRelease  program = "this release"
	olderRelease program = "an older release" // takes no transactions
	etcd23       program = "etcd 2.3"         // takes no stamped proposals either, and has level 0
	etcd34       program = "etcd 3.4"         // takes none either, and its presence sets the flag of a move
)

func (p program) isEtcd() bool { return p == etcd23 || p == etcd34 }

func becomeEtcd3(s *simulation) { s.toggle(s.victim(), etcd34) }

// flagMove sets the flag of a move beside whichever programs run, and clears it once they are all Pando.
func flagMove(s *simulation) {
	if m := s.anyRunning(); m != nil {
		hasEtcd := slices.ContainsFunc(s.current(), func(m *simMember) bool { return m.program == etcd34 })
		m.setMoving(hasEtcd || !m.sm.published.Moving)
	}
}

func downgrade(s *simulation)  { s.toggle(s.victim(), olderRelease) }
func becomeEtcd(s *simulation) { s.toggle(s.victim(), etcd23) }

// downgradeFollowers does so just as the leader takes a transaction.
func downgradeFollowers(s *simulation) {
	if m := s.leader(); m != nil && m.program == thisRelease && !m.paused {
		patience := s.plan.patience()
		defer func() { m.tryWrite(transaction, patience) }()
	}
	for _, m := range s.members {
		if m.node != nil && !m.node.loop.leading && m.program == thisRelease {
			s.toggle(m, olderRelease)
		}
	}
}

// toggle restarts a member with an older program, or with this release if it runs that program.
func (s *simulation) toggle(m *simMember, next program) {
	if m == nil || m.paused || m.hung {
		return
	}
	if m.program == next {
		next = thisRelease
	}
	m.exchange(next)
	s.undo(s.while()/4, m.startAgain)
}

// exchange stops a member, and installs another program if that can replay the log. A real member
// writes the same last snapshot, and warns if it does not cover all transactions.
func (m *simMember) exchange(next program) {
	n := m.node
	n.RequestSnapshot()
	n.apply.nudged()
	if len(n.snaps.jobs) > 0 {
		n.snaps.carryOut(<-n.snaps.jobs)
	}
	covered := uint64(0)
	if f := n.snaps.newest.Load(); f != nil {
		covered = f.Meta.Index
	}
	portable := m.sm.lastTransaction <= covered && !slices.ContainsFunc(n.Unapplied(), holdsTransaction)
	m.stop()
	if portable || next == thisRelease {
		m.s.trace.add(m, "now has %s", next)
		m.program, m.exchanged = next, m.s.now+time.Second // a restart outlasts a mark
	}
}
