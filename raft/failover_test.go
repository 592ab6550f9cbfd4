package raft

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// eachSeed runs a test on calm clusters whose members draw different times to wait.
func eachSeed(t *testing.T, test func(s *simulation, lead, a, b *simMember)) {
	t.Helper()
	for seed := uint64(1); seed <= 10 && !t.Failed(); seed++ {
		s, lead, a := calmCluster(t, nil)
		for range seed {
			s.rng.Uint64()
		}
		test(s, lead, a, s.members[a.id%3])
		if t.Failed() || s.check.violation != "" {
			t.Errorf("seed %d: %s\n%s", seed, s.check.violation, s.trace.tail(40))
		}
	}
}

// doubt has a member lose its connection to the leader and campaign without a wait.
func (m *simMember) doubt(lead *simMember) {
	m.ask(func() {
		m.node.loop.connectionLost(lead.id)
		m.hurry(0)
	})
}

func heartbeat(from, to *simMember) *raftpb.Message {
	return &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: &from.id, To: &to.id, Term: new(from.node.loop.term),
		RejectHint: new(takesRestricted)}
}

// electedSoon reports whether one of two members leads before an election timeout can have ended.
func (s *simulation) electedSoon(a, b *simMember) bool {
	cfg := a.node.cfg
	return s.until(cfg.Election-2*cfg.Heartbeat, func() bool { return a.node.loop.leading || b.node.loop.leading })
}

// Two followers that notice the leader's end at the same moment split the votes. They try again,
// each after a time of its own, and not only after another election timeout.
func TestSplitVotesAreSettledSoon(t *testing.T) {
	eachSeed(t, func(s *simulation, lead, a, b *simMember) {
		term := lead.node.loop.term
		s.isolate([]uint64{lead.id})
		a.doubt(lead)
		b.doubt(lead)
		if !s.electedSoon(a, b) {
			t.Error("nobody leads")
		}
		if terms := a.node.loop.term - term; terms < 2 {
			t.Errorf("%d terms later: the votes were not split", terms)
		}
	})
}

// What a leader sent before its end may arrive when the election has begun. The election goes on,
// also if the member that gets the message has too short a log to win.
func TestLateMessageOfADeadLeader(t *testing.T) {
	for name, c := range map[string]struct{ shorterLog, afterPreVote bool }{
		"equal logs":                      {},
		"shorter log":                     {shorterLog: true},
		"shorter log, after the pre-vote": {shorterLog: true, afterPreVote: true},
	} {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, func(s *simulation, lead, a, b *simMember) {
				s.net.cut[[2]uint64{lead.id, a.id}] = c.shorterLog
				written, term := false, lead.node.loop.term
				s.write(lead, time.Second, func(ok bool) { written = ok })
				if !s.until(time.Second, func() bool { return written }) {
					t.Fatal("the write is not answered")
				}
				s.isolate([]uint64{lead.id})
				a.doubt(lead)
				b.doubt(lead)
				begun := func() bool { return a.node.loop.leader == 0 && (!c.afterPreVote || b.node.loop.term > term) }
				if !s.until(earlyCampaign, begun) {
					t.Fatal("the election does not begin")
				}
				a.deliver(heartbeat(lead, a))
				if !s.electedSoon(a, b) {
					t.Error("nobody leads")
				}
			})
		})
	}
}

func TestFirstCampaignIsNotPutOff(t *testing.T) {
	eachSeed(t, func(s *simulation, lead, a, _ *simMember) {
		s.isolate([]uint64{lead.id})
		a.node.loop.connectionLost(lead.id)
		a.deliver(heartbeat(lead, a))
		if !s.until(2*earlyCampaign, func() bool { return a.node.loop.leader == 0 }) {
			t.Error("the member does not campaign")
		}
	})
}

// Votes that wait for slow disks are counted: nobody begins another election meanwhile.
func TestSlowVotesAreAwaited(t *testing.T) {
	eachSeed(t, func(s *simulation, lead, a, b *simMember) {
		term := lead.node.loop.term
		s.plan.diskTime = 350 * time.Millisecond
		s.isolate([]uint64{lead.id})
		a.doubt(lead)
		s.after(10*time.Millisecond, func() { b.doubt(lead) })
		if !s.electedSoon(a, b) {
			t.Error("nobody leads")
		}
		if terms := a.node.loop.term - term; terms != 1 {
			t.Errorf("%d elections, want 1", terms)
		}
	})
}

// A leader that goes on sending is given up only once, and soon has a whole election timeout again.
func TestLivingLeaderIsTrustedAgain(t *testing.T) {
	eachSeed(t, func(s *simulation, lead, a, _ *simMember) {
		follows := func() bool { return a.node.loop.leader == lead.id }
		gaveUp := func() bool { return !follows() }
		a.doubt(lead)
		if !s.until(time.Millisecond, gaveUp) || !s.until(2*a.node.cfg.Heartbeat, follows) {
			t.Error("the member does not campaign and come back")
		}
		if s.until(2*lastWords*a.node.cfg.Heartbeat, gaveUp) {
			t.Error("the member gives up a leader that it hears")
		}
		s.isolate([]uint64{lead.id})
		if s.until(a.node.cfg.Election/2, gaveUp) {
			t.Error("the member still doubts its leader")
		}
	})
}
