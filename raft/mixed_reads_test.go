package raft

import (
	"math/rand/v2"
	"testing"
	"testing/cryptotest"
	"time"
)

// readingFollower returns the loop of a follower whose simulation stands still. ask begins a read
// under the rules of a level, and returns the channel for its result.
func readingFollower(t *testing.T) (l *loop, ask func(ruleSet) chan error) {
	cryptotest.SetGlobalRandom(t, 1)
	rng := rand.New(rand.NewPCG(1, 0))
	s := newSimulation(rng, calm(rng, 3))
	for _, m := range s.members {
		m.start()
	}
	s.until(5*time.Second, func() bool { return false })
	l = s.members[s.leader().id%3].node.loop
	return l, func(level ruleSet) chan error {
		l.compat.agreed = level
		done := make(chan error, 1)
		must(t, l.n.reads.put(done))
		l.reads.ask()
		return done
	}
}

// Barriers pile up at a member that lags. A barrier says nothing about the writes after it.
func TestABarrierAnswersOnlyEarlierReads(t *testing.T) {
	const barriers = 3
	for applied := range barriers {
		l, ask := readingFollower(t)
		var results []chan error
		for i := range barriers {
			results = append(results, ask(0))
			l.reads.barriers[i].p.stamp = 1 // it has been sent
			l.reads.liveness.ticks += l.reads.liveness.timeout
		}
		l.reads.barriers[applied].p.done <- outcome{}
		l.reads.passBarrier()
		for i, result := range results {
			if got, want := len(result) > 0, i <= applied; got != want {
				t.Errorf("after barrier %d, read %d is answered: %t", applied, i, got)
			}
		}
	}
}

// A read that begins when the level has changed is not answered by the question of those
// before it, which may be older than what it has to show.
func TestReadsDoNotJoinTheOtherLevelsQuestion(t *testing.T) {
	l, ask := readingFollower(t)
	ask(0)
	if len(l.reads.barriers) == 0 {
		t.Fatal("no barrier")
	}
	ask(1)
	if len(l.reads.barriers) > 0 {
		t.Error("the barrier of the first read would answer the second")
	}
	if !l.reads.asked {
		t.Fatal("the leader is not asked")
	}
	ask(0)
	if l.reads.asked {
		t.Error("the leader's answer to the second read would answer the third")
	}
}
