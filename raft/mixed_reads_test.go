package raft

import (
	"math/rand/v2"
	"testing"
	"testing/cryptotest"
	"time"
)

// A read that begins when the level has changed is not answered by the question of those
// before it, which may be older than what it has to show.
func TestReadsDoNotJoinTheOtherLevelsQuestion(t *testing.T) {
	cryptotest.SetGlobalRandom(t, 1)
	rng := rand.New(rand.NewPCG(1, 0))
	s := newSimulation(rng, calm(rng, 3))
	for _, m := range s.members {
		m.start()
	}
	s.until(5*time.Second, func() bool { return false })
	follower := s.members[s.leader().id%3]
	l := follower.node.loop
	ask := func(level ruleSet) {
		l.compat.agreed = level
		if err := l.n.reads.put(make(chan error, 1)); err != nil {
			t.Fatal(err)
		}
		l.reads.ask()
	}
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
