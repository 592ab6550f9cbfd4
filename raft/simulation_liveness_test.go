package raft

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// The liveness check heals a majority of the voters, freezes every other fault, and demands a write.

// livenessPatience is 45 election timeouts.
const livenessPatience = 45 * time.Second

// demandProgress runs that check. The faults have ended, and none of them is undone meanwhile.
func (s *simulation) demandProgress() {
	s.closing, s.frozen, s.plan.stalls = true, true, false
	s.healMajority()
	for _, m := range s.members {
		if !m.healed && m.node != nil && s.rng.IntN(2) == 0 {
			m.crash(true)
		}
	}
	written, term := false, s.highestTerm()
	for end := s.now + livenessPatience; !written && s.now < end && s.check.violation == ""; {
		if s.healMajority() { // the voters have changed
			end = s.now + livenessPatience
		}
		for _, m := range s.members {
			if m.node != nil && !m.paused && !m.quarantined {
				id := s.lastID + 1
				s.write(m, 7*time.Second, func(ok bool) { written = written || ok && s.hadFitLeader(id) })
			}
		}
		s.until(time.Second, func() bool { return written })
	}
	if written || s.check.violation != "" {
		return
	}
	excuse := s.excuse(s.highestTerm() - min(term, s.highestTerm()))
	if excuse == "" {
		s.check.fail("a healthy majority takes no write:\n%s", s.describeMembers())
		return
	}
	for _, m := range s.healed() {
		if !m.quarantined && s.now-m.sm.publishedAt > 20*time.Second && !m.node.Status().Stalled {
			s.check.fail("member %d does not report that its writes are stuck", m.id)
		}
	}
	s.trace.add(nil, "a stall is excused: %s\n%s", excuse, s.describeMembers())
	s.tally[excused+excuse]++
}

// hadFitLeader reports whether a sound leader with a working disk has appended a command.
func (s *simulation) hadFitLeader(command uint64) bool {
	term := s.check.chain[s.check.commands[command]].term
	leader := s.member(s.check.leader[term].member)
	return leader != nil && !leader.quarantined && !leader.hung
}

func (s *simulation) highestTerm() (term uint64) {
	for _, m := range s.healed() {
		term = max(term, m.node.loop.term)
	}
	return term
}

// healed returns the healed members that run.
func (s *simulation) healed() []*simMember {
	return slices.DeleteFunc(slices.Clone(s.members), func(m *simMember) bool { return !m.healed || m.node == nil })
}

// healedQuorum reports whether the healed members are a majority of some voters.
func (s *simulation) healedQuorum(voters []uint64) bool {
	among := slices.DeleteFunc(s.healed(), func(m *simMember) bool { return !slices.Contains(voters, m.id) || m.lostItsDisk() })
	return len(among) > len(voters)/2
}

// healMajority heals voters until they are a majority, with a sound one among them. It reports
// whether anything was left to do.
func (s *simulation) healMajority() (changed bool) {
	voters := s.voters()
	if s.check.lastIndex < uint64(s.plan.members) {
		voters = slices.Clone(s.member(1).boot)
	}
	s.rng.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	sound := func(id uint64) bool { return s.member(id).healed && !s.member(id).quarantined }
	for _, id := range voters {
		if m := s.member(id); !m.healed && !s.healedQuorum(voters) {
			s.trace.add(m, "is healed")
			m.heal()
			m.startAgain()
			changed = true
		}
	}
	for _, id := range voters {
		if m := s.member(id); m.healed && !slices.ContainsFunc(voters, sound) {
			s.trace.add(m, "leaves quarantine")
			m.quarantined, changed = false, true
		}
	}
	return changed
}

// heal mends a member's disk, its process, and its links to the other healed members.
func (m *simMember) heal() {
	m.healed, m.slow, m.slowApply, m.linkDelay = true, 1, 0, 0
	m.setFull(false)
	m.releaseDisk()
	if m.node != nil && m.writing != nil {
		m.finishWriteIn(time.Second)
	}
	if m.paused {
		m.resume()
	}
	for _, other := range m.s.members {
		if other.healed {
			delete(m.s.net.cut, [2]uint64{m.id, other.id})
			delete(m.s.net.cut, [2]uint64{other.id, m.id})
		}
	}
}

const noKnownMajority = "no majority of the known voters"

// excuse names the accepted reason for a stall, or returns "". docs/dev/raft.md explains each.
func (s *simulation) excuse(elections uint64) string {
	switch {
	case !s.canElect():
		return noKnownMajority
	case s.needsQuarantinedSnapshot():
		return "only a quarantined member has the snapshot"
	case s.transactionNeedsOlderVoter():
		return "a transaction needs an older voter"
	case elections >= 10 && slices.ContainsFunc(s.members, (*simMember).lacksPreVote):
		return "split votes without pre-vote"
	case slices.ContainsFunc(s.members, (*simMember).isProppedUp):
		return "a hung follower props up the leader"
	case slices.ContainsFunc(s.members, (*simMember).livesOnPreVotes):
		return "pre-votes prop up a leader beside etcd 2.3"
	}
	return ""
}

// canElect reports whether a healed member with the longest log counts itself as a voter, and the
// healed members as a majority.
func (s *simulation) canElect() bool {
	longest := slices.MaxFunc(s.healed(), func(a, b *simMember) int {
		return a.node.loop.storage.end().compare(b.node.loop.storage.end())
	}).node.loop.storage.end()
	return slices.ContainsFunc(s.healed(), func(m *simMember) bool {
		voters := m.node.loop.conf.GetVoters()
		return m.node.loop.storage.end() == longest && slices.Contains(voters, m.id) && s.healedQuorum(voters)
	})
}

// needsQuarantinedSnapshot reports whether every sound voter is further behind a quarantined member
// than the entries reach that this one keeps, recalls or may send.
func (s *simulation) needsQuarantinedSnapshot() bool {
	for _, m := range s.healed() {
		outOfReach := func(q *simMember) bool {
			if !q.quarantined || q.node == nil {
				return false
			}
			log, committed := q.node.loop.storage, m.node.loop.applied
			first, _ := log.FirstIndex()
			if m.program != thisRelease && s.check.hasTransactionAfter(committed) {
				return true // only a snapshot takes an older program past it
			}
			if committed+1 >= first {
				return false
			}
			recalls := q.program == thisRelease && q.node.loop.compat.isPando(m.id)
			near := committed > 0 && committed+log.keepEntries > q.node.loop.applied
			fits := s.plan.logMemory == 0 // a small container drops the recalled entries again
			return !recalls || !near || !fits || !q.filesHold(committed, first-1)
		}
		if !m.quarantined && slices.Contains(s.voters(), m.id) && !slices.ContainsFunc(s.members, outOfReach) {
			return false
		}
	}
	return true
}

// hasTransactionAfter reports whether a transaction was applied at a later index.
func (c *checker) hasTransactionAfter(index uint64) bool {
	return slices.ContainsFunc(c.order, func(at uint64) bool { return at > index && c.chain[at].kind == transaction })
}

// transactionNeedsOlderVoter reports whether a transaction is stuck, and the older programs are too
// few to replace it.
func (s *simulation) transactionNeedsOlderVoter() bool {
	older := slices.DeleteFunc(s.healed(), func(m *simMember) bool { return m.program == thisRelease })
	stuck := func(m *simMember) bool {
		return m.node != nil && slices.ContainsFunc(m.node.Unapplied(), holdsTransaction)
	}
	return len(older) > 0 && len(older) < len(s.healed()) && slices.ContainsFunc(s.members, stuck)
}

func (m *simMember) lacksPreVote() bool { return m.node != nil && !m.node.loop.compat.preVote() }

// isProppedUp reports whether m leads only because members with hung disks answer its heartbeats.
func (m *simMember) isProppedUp() bool {
	if m.node == nil || !m.node.loop.leading || m.hung || m.healed || m.paused {
		return false
	}
	l := m.node.loop
	answering := slices.DeleteFunc(slices.Clone(l.conf.GetVoters()), l.liveness.silent)
	working := slices.DeleteFunc(slices.Clone(answering), func(id uint64) bool { return m.s.member(id).hung })
	half := len(l.conf.GetVoters()) / 2
	return len(answering) > half && len(working) <= half
}

// livesOnPreVotes reports whether m leads without CheckQuorum and has a quorum in one direction only,
// but hears a voter that it cannot reach. That voter has yet to learn that pre-vote is off.
func (m *simMember) livesOnPreVotes() bool {
	if !m.leads() || !m.lacksPreVote() || m.healed {
		return false
	}
	s, voters := m.s, m.node.loop.conf.GetVoters()
	cutOff := func(id uint64) bool { return s.lost(m.id, id) || s.lost(id, m.id) }
	sendsPreVotes := func(id uint64) bool {
		voter := s.member(id)
		return voter.node != nil && !voter.lacksPreVote() && s.lost(m.id, id) && !s.lost(id, m.id)
	}
	connected := slices.DeleteFunc(slices.Clone(voters), cutOff)
	return len(connected) <= len(voters)/2 && slices.ContainsFunc(voters, sendsPreVotes)
}

func (s *simulation) describeMembers() string {
	var b strings.Builder
	for _, m := range s.members {
		if m.node == nil {
			continue
		}
		l := m.node.loop
		first, _ := l.storage.FirstIndex()
		fmt.Fprintf(&b, "member %d (%s", m.id, m.program)
		states := []string{"healed", "quarantined", "hung", "paused", "slow", "full", "no pre-vote"}
		for i, is := range []bool{m.healed, m.quarantined, m.hung, m.paused, m.slow > 1, l.toDisk.noSpace != nil, m.lacksPreVote()} {
			if is {
				b.WriteString(", " + states[i])
			}
		}
		fmt.Fprintf(&b, "): term %d, leader %d, log %d to %v, applied %d, %s\n",
			l.term, l.leader, first, l.storage.end(), l.applied, describeConf(l.conf))
	}
	return b.String() + fmt.Sprint("cut: ", s.net.cut)
}

// lacksDamagedVoter reports whether the others cannot elect anybody without a member that waits for
// its repair. Healing does not end that stall.
func (s *simulation) lacksDamagedVoter() bool {
	if s.repairs == nil || len(s.repairs.waiting) == 0 {
		return false
	}
	elected := s.until(livenessPatience, func() bool { return s.leader() != nil })
	return !elected && s.check.violation == "" && !s.canElect()
}
