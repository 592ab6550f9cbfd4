package raft

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// readAtIntervals begins 200 reads at a member. It returns the duration of the slowest read, and the
// number of questions that the member has asked.
func readAtIntervals(t *testing.T, m *simMember, interval time.Duration) (slowest time.Duration, questions uint64) {
	t.Helper()
	s, open, before := m.s, 200, m.node.loop.reads.question
	for i := range open {
		s.after(time.Duration(i)*interval, func() {
			began := s.now
			s.read(m, func() {
				slowest = max(slowest, s.now-began)
				open--
			})
		})
	}
	if !s.until(time.Minute, func() bool { return open == 0 }) || s.check.violation != "" {
		t.Fatalf("%d reads have not ended. %s", open, s.check.violation)
	}
	return slowest, m.node.loop.reads.question - before
}

// The members begin near each other, so they also have to notice that the distance has grown.
func TestDistantReadsDoNotWaitForEachOther(t *testing.T) {
	for _, roundTrip := range []time.Duration{30 * time.Millisecond, 100 * time.Millisecond} {
		s, lead, follower := calmCluster(t, func(p *simPlan) { p.latency = 100 * time.Microsecond })
		readAtIntervals(t, lead, time.Millisecond)
		s.plan.latency = roundTrip / 2
		for i, m := range []*simMember{lead, follower} {
			want := time.Duration(i+1) * roundTrip
			readAtIntervals(t, m, 7*time.Millisecond)
			for _, interval := range []time.Duration{7 * time.Millisecond, 50 * time.Microsecond} {
				slowest, questions := readAtIntervals(t, m, interval)
				if slowest < want || slowest > want+want/16 {
					t.Errorf("with a read every %v, the slowest takes %v, want %v", interval, slowest, want)
				}
				if interval < minQuestionGap && questions > 15 {
					t.Errorf("a burst of 10 ms causes %d questions", questions)
				}
			}
		}
	}
}

func TestNearReadsShareOneQuestion(t *testing.T) {
	s, lead, _ := calmCluster(t, func(p *simPlan) { p.latency = 1500 * time.Microsecond })
	readAtIntervals(t, lead, time.Millisecond)
	if n := s.tally["overlapping read"]; n > 0 {
		t.Errorf("%d questions overlap at a round trip of 3 ms", n)
	}
}

func TestQuestionsStopOverlappingWithoutAnswers(t *testing.T) {
	s, _, follower := calmCluster(t, func(p *simPlan) { p.latency = 15 * time.Millisecond })
	readAtIntervals(t, follower, 5*time.Millisecond)
	before := s.tally["overlapping read"]
	s.net.drops = func(m *raftpb.Message) bool { return m.GetType() == raftpb.MsgReadIndexResp }
	readAtIntervals(t, follower, 5*time.Millisecond)
	if n := s.tally["overlapping read"] - before; n == 0 || n > maxUnanswered {
		t.Errorf("%d questions overlap without an answer", n)
	}
}
