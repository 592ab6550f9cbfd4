package raft

import (
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

// sent notes what a loop sends.
type sent struct {
	noTransport
	messages []*raftpb.Message
}

func (s *sent) Send(ms []*raftpb.Message) { s.messages = append(s.messages, ms...) }

func (s *sent) take() (commits []uint64) {
	for _, m := range s.messages {
		commits = append(commits, m.GetCommit())
	}
	s.messages = nil
	return commits
}

// leaderOf is a leader's loop that does nothing but send.
func leaderOf(t *testing.T) (*loop, *sent) {
	out, cfg := &sent{}, testConfig(t, nil, "")
	l := &loop{view: view{cfg: &cfg, leading: true, compat: compat{inForce: fullRules}}}
	l.outbox = outbox{view: &l.view, transport: out}
	return l, out
}

// tell is an append to member 2: its entries end at last, or it has none.
func tell(commit, last uint64) *raftpb.Message {
	m := &raftpb.Message{Type: raftpb.MsgApp.Enum(), To: new(uint64(2)), Term: new(uint64(1)), Commit: &commit}
	if last > 0 {
		m.Entries = []*raftpb.Entry{{Index: &last}}
	}
	return m
}

// A follower's watchers and plain reads wait for the commit index, and the leader cannot see them.
func TestCommitIsSentInItsRound(t *testing.T) {
	for name, c := range map[string]struct {
		round []*raftpb.Message
		want  []uint64
	}{
		"alone":                 {[]*raftpb.Message{tell(1, 0)}, []uint64{1}},
		"before a later commit": {[]*raftpb.Message{tell(1, 0), tell(2, 0)}, []uint64{2}},
		"before entries":        {[]*raftpb.Message{tell(1, 0), tell(1, 2)}, []uint64{1}},
		"after entries":         {[]*raftpb.Message{tell(1, 2), tell(2, 0)}, []uint64{1, 2}},
	} {
		l, out := leaderOf(t)
		for _, m := range c.round {
			l.outbox.add(m)
		}
		l.outbox.flush()
		if got := out.take(); !slices.Equal(got, c.want) {
			t.Errorf("%s: the commit indexes %v were sent, want %v", name, got, c.want)
		}
	}
}

func TestAnAnswerIsNotRepeatedWithinATick(t *testing.T) {
	l, _ := leaderOf(t)
	answer := func(index uint64, reject bool) *raftpb.Message {
		return &raftpb.Message{Type: raftpb.MsgAppResp.Enum(), To: new(uint64(1)), Term: new(uint64(3)), Index: &index, Reject: &reject}
	}
	for i, c := range []struct {
		m       *raftpb.Message
		tick    uint64
		repeats bool
	}{
		{answer(4, false), 1, false},
		{answer(4, false), 1, true},
		{answer(4, true), 1, false},
		{answer(4, false), 2, false},
		{answer(5, false), 2, false},
		{answer(4, false), 2, false},
	} {
		l.liveness.ticks = c.tick
		if got := l.outbox.repeats(c.m); got != c.repeats {
			t.Errorf("answer %d: repeats %t", i, got)
		}
	}
	l.compat.inForce = 0
	if l.outbox.repeats(answer(4, false)) {
		t.Error("beside etcd members an answer is left out")
	}
}
