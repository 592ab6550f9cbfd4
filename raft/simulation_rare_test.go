package raft

import (
	"math/rand/v2"
	"time"
)

// Some rules need so many events in a row that a thousand seeds of random faults may never reach
// them. Each script in this file leads three members into a state in which one such rule fires. The
// clients, the network and the disks stay random. The liveness check begins with the script's
// last faults still in place.

var rareStates = []func(s *simulation, leader, a, b *simMember){
	deafLeader, joinerAheadOfLeader, olderMajority, entriesBeforeSnapshot,
}

func newRareStateSimulation(rng *rand.Rand, p simPlan) *simulation {
	p.members, p.clients, p.faults = 3, 1, nil
	p.duration, p.latency, p.loss = 13*time.Second, p.latency/8, p.loss/8
	p.transactions = false             // so a member can change its program at any time
	p.keepEntries, p.logMemory = 50, 0 // so recalled entries stay in memory
	s := newSimulation(rng, p)
	script := rareStates[rng.IntN(len(rareStates))]
	s.stepWithLeader(3*time.Second, script)
	return s
}

// stepWithLeader runs a step after d, or later if no member leads then. The step gets the leader and
// the two other founding members.
func (s *simulation) stepWithLeader(d time.Duration, step func(s *simulation, leader, a, b *simMember)) {
	s.nextStep(d, func() {
		leader := s.leader()
		if leader == nil {
			s.stepWithLeader(time.Second, step)
			return
		}
		step(s, leader, s.members[leader.id%3], s.members[(leader.id+1)%3])
	})
}

// deafLeader reaches the rule "paused heartbeat". An etcd 2.3 in the cluster turns CheckQuorum off,
// so the leader stays in office when its incoming links are cut.
func deafLeader(s *simulation, _, etcd, _ *simMember) {
	s.toggle(etcd, etcd23)
	s.stepWithLeader(4*time.Second, func(s *simulation, leader, a, b *simMember) {
		s.trace.add(leader, "receives nothing")
		s.net.cut[[2]uint64{a.id, leader.id}] = true
		s.net.cut[[2]uint64{b.id, leader.id}] = true
	})
}

// joinerAheadOfLeader reaches the rule "higher term". A new member learns a higher term from a
// candidate that is cut off, and meets the leader only after that candidate has crashed.
func joinerAheadOfLeader(s *simulation, leader, _, _ *simMember) {
	joiner := s.newMember(nil)
	s.change(leader, AddVoter, joiner.id, func(error) {}) // pre-vote is off until the joiner has caught up
	s.stepWithLeader(3*time.Second, func(s *simulation, _, candidate, _ *simMember) {
		s.trace.add(candidate, "reaches only member %d", joiner.id)
		s.isolate([]uint64{candidate.id, joiner.id})
		joiner.startAgain()
		s.nextStep(3*time.Second, func() {
			candidate.crash(true)
			clear(s.net.cut)
		})
	})
}

// olderMajority reaches the rule "older quorum". Both followers are downgraded just as the leader
// appends a transaction, so neither follower can take that entry.
func olderMajority(s *simulation, leader, a, b *simMember) {
	a.exchange(olderRelease)
	b.exchange(olderRelease)
	leader.tryWrite(transaction, s.plan.patience())
	a.startAgain()
	s.undo(s.while(), b.startAgain)
}

// entriesBeforeSnapshot reaches the rule "recall". A follower lacks a few entries. The only other
// running member is quarantined, and has those entries only in its log files after a restart.
func entriesBeforeSnapshot(s *simulation, leader, ahead, behind *simMember) {
	behind.stop()
	s.nextStep(200*time.Millisecond+s.while()/8, func() {
		leader.crash(true)
		ahead.exchange(thisRelease)
		ahead.quarantine()
		ahead.startAgain()
		behind.startAgain()
	})
}
