package raft

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/cryptotest"
	"time"

	"pando/raft/voters"
	"pando/test/harness/need"
)

// Simulations of self-managed clusters: they begin with one member, and the leader chooses the voters.

// selectionFaults are those of such a cluster. No etcd gets in, and nobody asks for a voter.
var selectionFaults = []fault{
	crashOne, crashAll, pauseOne, cutOneWay, partition, slowDisk, fullDisk, falseAlarm, handOver, restartCleanly,
	awaitInstall, join, join, removeMember, longOutage, longOutage, replaceIfSilent, quarantine, hangDisk, swapRunning,
	slowStateMachine, loseSite,
}

// maxKeptMembers bounds the members that such a simulation ever has.
const maxKeptMembers = 12

// join adds a learner and starts it.
func join(s *simulation) {
	at := s.anyRunning()
	if at == nil || len(s.members) == maxKeptMembers {
		return
	}
	m := s.newMember(nil)
	s.change(at, AddLearner, m.id, func(err error) {
		if err == nil || errors.Is(err, ErrStopped) {
			s.undo(s.while()/4, m.startAgain)
		}
	})
}

// longOutage takes a member away for long enough to be replaced.
func longOutage(s *simulation) {
	if m := s.victim(); m != nil {
		m.crash(true)
		s.undo(s.plan.voting.ReplaceAfter+3*s.while(), m.startAgain)
	}
}

// replaceIfSilent is what a member does that joins under the name of another.
func replaceIfSilent(s *simulation) {
	if at := s.leader(); at != nil {
		c := newChange(confChange(RemoveMember, s.members[s.rng.IntN(len(s.members))].id, nil), nil)
		c.ifSilent = true
		at.ask(func() { at.node.loop.membership.queueChange(c) })
		join(s)
	}
}

// wantedVoters is how many of some members vote when nothing is wrong.
func (p *simPlan) wantedVoters(members int) int {
	if p.voting == nil {
		return members
	}
	return min(p.voting.Voters, members-(members+1)%2)
}

func (p *simPlan) siteOf(member uint64) string {
	if len(p.sites) == 0 {
		return ""
	}
	return p.sites[(member-1)%uint64(len(p.sites))]
}

// unevenVotes names a site that has two voters more than the site of a replica, if there is one.
func (s *simulation) unevenVotes() string {
	votes := map[string]int{}
	for _, id := range s.voters() {
		votes[s.plan.siteOf(id)]++
	}
	for _, id := range s.check.lastConf.GetLearners() {
		for _, site := range s.plan.sites {
			if votes[site] >= votes[s.plan.siteOf(id)]+2 {
				return fmt.Sprintf("site %q has %d voters, although member %d could vote", site, votes[site], id)
			}
		}
	}
	return ""
}

// loseSite cuts all members of a site off, sometimes for long enough to be replaced.
func loseSite(s *simulation) {
	site := s.plan.siteOf(s.members[s.rng.IntN(len(s.members))].id)
	var lost []uint64
	for _, m := range s.members {
		if s.plan.siteOf(m.id) == site {
			lost = append(lost, m.id)
		}
	}
	s.trace.add(nil, "site %q is cut off", site)
	s.isolate(lost)
	s.undo(time.Duration(s.rng.IntN(2))*s.plan.voting.ReplaceAfter+s.while(), func() { clear(s.net.cut) })
}

// stepWatch reports each step of the voter selection twice: when it is proposed, and when the leader has applied it.
type stepWatch struct {
	seen map[*change]uint64 // its index when it was last reported
	tell func(leader, subject *simMember)
}

func (w *stepWatch) look(m *simMember) {
	c := m.node.loop.membership.current
	if w == nil || c == nil || !c.bySelection {
		return
	}
	if index, seen := w.seen[c]; !seen || index != c.index {
		w.seen[c] = c.index
		m.s.after(0, func() { w.tell(m, m.s.member(c.member())) }) // not within what is happening now
	}
}

func (s *simulation) atEachStep(tell func(leader, subject *simMember)) {
	s.steps = &stepWatch{map[*change]uint64{}, tell}
}

// guarded runs a simulation, and fails the test with the end of its trace.
func (s *simulation) guarded(t *testing.T, run func()) {
	defer func() {
		if r := recover(); r != nil {
			s.check.fail("panic: %v", r)
		}
		if s.check.violation != "" {
			t.Errorf("%s\nThe last that happened:\n%s", s.check.violation, s.trace.tail(60))
		}
	}()
	run()
}

func newSelectionSimulation(rng *rand.Rand, plan simPlan) *simulation {
	plan.voting = &voters.Policy{Voters: 3 + 2*rng.IntN(2), ReplaceAfter: 1500 * time.Millisecond}
	plan.members, plan.clients = 1, 1+rng.IntN(2)
	plan.faults, plan.duration, plan.pace = selectionFaults, 2*plan.duration, 2*plan.pace
	plan.loss /= 4 // or no replica ever keeps up
	sites := []string{"", "a", "b", "c"}[:1+rng.IntN(4)]
	for range maxKeptMembers {
		plan.sites = append(plan.sites, sites[rng.IntN(len(sites))])
	}
	s := newSimulation(rng, plan)
	s.atEachStep(func(leader, subject *simMember) { s.strike([]*simMember{leader, subject}[rng.IntN(2)]) })
	for range 2 + rng.IntN(5) {
		s.nextStep(200*time.Millisecond+s.while(), func() { join(s) })
	}
	return s
}

// strike kills a member or cuts it off for a while, or spares it.
func (s *simulation) strike(m *simMember) {
	switch n := s.rng.IntN(6); {
	case s.closing || m.node == nil:
	case n == 0:
		m.crash(true)
		s.undo(s.while(), m.startAgain)
	case n == 1:
		s.trace.add(m, "is cut off")
		s.isolate([]uint64{m.id})
		s.undo(s.while(), func() { clear(s.net.cut) })
	}
}

// keptCluster is a calm simulation in which several members have asked to join at once.
func keptCluster(t *testing.T, most, joiners int) *simulation {
	cryptotest.SetGlobalRandom(t, 1)
	rng := rand.New(rand.NewPCG(1, 1))
	plan := calm(rng, 1)
	plan.voting = &voters.Policy{Voters: most, ReplaceAfter: 3 * time.Second}
	s := newSimulation(rng, plan)
	s.member(1).start()
	s.writeThrough(s.member(1))
	for range joiners {
		join(s)
	}
	return s
}

func (s *simulation) pass(d time.Duration) { s.until(d, func() bool { return false }) }

func (s *simulation) voters() []uint64 {
	return slices.Sorted(slices.Values(s.check.lastConf.GetVoters()))
}

func (s *simulation) expectVoters(want ...uint64) {
	if !slices.Equal(s.voters(), want) {
		s.check.fail("the voters are %v, not %v", s.voters(), want)
	}
}

// Six members grow to five voters in four steps, and replace a dead one in two more. One member is
// lost at one moment of that, and stays lost: from three voters on, the others have to go on writing.
func TestSelectionKeepsTheQuorumAtEveryStep(t *testing.T) {
	need.Long(t)
	need.NoRaceDetector(t)
	for moment := range 12 {
		for _, fault := range []string{"kill leader", "kill subject", "cut off leader", "cut off subject"} {
			t.Run(fmt.Sprintf("step %d/applied=%t/%s", moment/2+1, moment%2 == 1, fault), func(t *testing.T) {
				s := keptCluster(t, 5, 5)
				s.guarded(t, func() { s.loseOneAt(moment, fault) })
			})
		}
	}
}

func (s *simulation) loseOneAt(moment int, fault string) {
	var lost *simMember
	reached := 0
	s.atEachStep(func(leader, subject *simMember) {
		if reached++; reached != moment+1 {
			return
		}
		if lost = subject; fault == "kill leader" || fault == "cut off leader" {
			lost = leader
		}
		if s.isolate([]uint64{lost.id}); fault[0] == 'k' && lost.node != nil {
			lost.crash(true)
		}
	})
	s.until(10*time.Second, func() bool { return lost != nil || len(s.voters()) == 5 })
	if s.pass(10 * time.Millisecond); lost == nil {
		s.member(2).crash(true)
	}
	if !s.until(10*time.Second, func() bool { return lost != nil }) {
		s.check.fail("only %d moments were reached", reached)
		return
	}
	// The way from one voter to three leads through two, and two voters need each other.
	if moment >= 4 || (moment >= 2 && lost.id > 2) {
		for _, m := range s.members {
			if m != lost && m.node != nil {
				s.writeThrough(m)
			}
		}
	}
	s.pass(2 * time.Second)
	s.heal()
	s.comeToRest("after the fault")
	s.writeThrough(lost)
	s.check.end()
}

func TestSelectionReplacesASilentVoterOnlyWithAQuorum(t *testing.T) {
	s := keptCluster(t, 3, 4)
	s.guarded(t, func() {
		s.pass(4 * time.Second)
		s.expectVoters(1, 2, 3)
		s.member(2).crash(true)
		s.pass(2 * time.Second)
		s.member(3).crash(true)
		s.pass(10 * time.Second)
		s.expectVoters(1, 2, 3)

		s.member(3).start()
		s.until(10*time.Second, func() bool { return s.leader() != nil })
		s.pass(2 * time.Second)
		s.expectVoters(1, 2, 3)
		s.pass(3 * time.Second)
		s.expectVoters(1, 3, 4)

		s.comeToRest("with the old voter back")
		s.expectVoters(1, 3, 4)
		s.writeThrough(s.member(2))
	})
}

func TestSelectionSpreadsTheVotesOverSites(t *testing.T) {
	s := keptCluster(t, 5, 4)
	s.plan.sites = []string{"a", "a", "a", "b", "b", "c", "c"}
	s.guarded(t, func() {
		s.pass(5 * time.Second)
		s.expectVoters(1, 2, 3, 4, 5)
		join(s)
		join(s)
		s.pass(5 * time.Second)
		s.expectVoters(1, 2, 4, 5, 6)

		s.isolate([]uint64{1, 2, 3})
		s.writeThrough(s.member(4))
	})
}

func TestSelectionPromotesNoReplicaThatHasJustDied(t *testing.T) {
	for wait := time.Duration(0); wait < 1100*time.Millisecond; wait += 200 * time.Millisecond {
		s := keptCluster(t, 5, 1)
		s.guarded(t, func() {
			s.pass(3 * time.Second)
			join(s)
			s.pass(wait)
			s.member(2).crash(true)
			s.pass(3 * time.Second)
			s.expectVoters(1)
		})
	}
}

func TestSelectionEvensOutRemovals(t *testing.T) {
	s := keptCluster(t, 5, 2)
	remove := func(id uint64) {
		ended := false
		s.change(s.leader(), RemoveMember, id, func(err error) {
			if ended = true; err != nil {
				s.check.fail("removing %d: %v", id, err)
			}
		})
		s.until(time.Minute, func() bool { return ended })
	}
	s.guarded(t, func() {
		s.pass(4 * time.Second)
		remove(3)
		s.pass(8 * time.Second)
		s.expectVoters(1)
		remove(1) // the replica inherits the cluster
		s.expectVoters(2)
		s.writeThrough(s.member(2))
	})
}

func TestRemoveIfSilentAsksTheMember(t *testing.T) {
	s := keptCluster(t, 3, 2)
	try := func(id uint64, want error) {
		c := newChange(confChange(RemoveMember, id, nil), nil)
		c.ifSilent = true
		s.leader().ask(func() { s.leader().node.loop.membership.queueChange(c) })
		if !s.until(5*time.Second, func() bool { return len(c.done) > 0 }) {
			s.check.fail("the removal of %d is not answered", id)
		} else if err := <-c.done; err != want {
			s.check.fail("the removal of %d: %v, want %v", id, err, want)
		}
	}
	s.guarded(t, func() {
		s.pass(4 * time.Second)
		try(1, ErrMemberAnswers)
		try(3, ErrMemberAnswers)
		s.member(3).crash(true)
		try(3, nil)
		s.expectVoters(1, 2)
	})
}
