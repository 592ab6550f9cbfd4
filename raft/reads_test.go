package raft

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"pando/internal/host/fsys"
)

// A read is answered also where the way to the leader and its quorum takes longer than a
// heartbeat interval, after which the question is asked again.
func TestReadsOverALongWay(t *testing.T) {
	s, lead, follower := calmCluster(t, func(p *simPlan) { p.latency = 60 * time.Millisecond })
	for range 3 {
		answer := make(chan error, 1)
		if err := follower.node.reads.put(answer); err != nil {
			t.Fatal(err)
		}
		follower.wake()
		if !s.until(2*time.Second, func() bool { return len(answer) > 0 }) {
			t.Fatalf("a read through member %d is not answered; member %d leads", follower.id, lead.id)
		}
	}
}

// The answer to a question of an earlier life of this member, or to one before a read
// came, answers nothing.
func TestAnswersToOtherQuestions(t *testing.T) {
	_, lead, follower := calmCluster(t, nil)
	l := follower.node.loop
	ask := func() chan error {
		c := make(chan error, 1)
		if err := l.n.reads.put(c); err != nil {
			t.Fatal(err)
		}
		l.reads.ask()
		return c
	}
	answer := func(question uint64) {
		l.reads.takeAnswer(binary.BigEndian.AppendUint64(nil, question), l.applied, l.applied)
	}
	first := ask()
	asked := l.reads.question
	l.reads.asked = false // a tick passed
	second := ask()
	answer(lead.node.loop.reads.question) // a number that another process has drawn
	if len(first)+len(second) > 0 {
		t.Error("the answer to another process's question is taken")
	}
	answer(asked)
	if len(first) != 1 || len(second) != 0 {
		t.Errorf("the answer to the first question reaches %d of its reads and %d of the next one's", len(first), len(second))
	}
	answer(l.reads.question)
	if len(second) != 1 {
		t.Error("the second question's read is not answered")
	}
	if m := l.outbox.messages; len(m) > 0 && m[0].GetType() != raftpb.MsgReadIndex {
		t.Errorf("what is sent is %v", m[0].GetType())
	}
}

// A leader that was removed answers no read by itself, although only one member votes: the other
// one, which may lead already.
func TestReadAtARemovedLeader(t *testing.T) {
	s, lead, heir := calmCluster(t, nil)
	third := s.members[2*3-lead.id-heir.id-1]
	remove := func(m *simMember) {
		lead.ask(func() { lead.node.loop.membership.proposeChange(newChange(confChange(RemoveMember, m.id, nil), nil)) })
		gone := func() bool { return !slices.Contains(heir.node.conf.Load().GetVoters(), m.id) }
		if !s.until(time.Second, gone) {
			t.Fatalf("member %d is not removed: %s", m.id, s.check.violation)
		}
	}
	remove(third)
	remove(lead)
	s.isolate([]uint64{lead.id})
	heir.ask(func() { heir.node.loop.connectionLost(lead.id) })
	written := false
	s.write(heir, time.Second, func(ok bool) { written = ok })
	if !s.until(time.Second, func() bool { return written }) || !lead.node.loop.leading {
		t.Fatalf("the write: %t, the old leader still leads: %t", written, lead.node.loop.leading)
	}
	s.read(lead, func() {})
	s.until(2*time.Second, func() bool { return false })
	if s.check.violation != "" {
		t.Error(s.check.violation)
	}
}

// TestCurrent: only the one member of a cluster knows without a question that its reads are linearizable, and only until it
// stops.
func TestCurrent(t *testing.T) {
	r := launch(t, testConfig(t, fsys.OS, t.TempDir())).ready()
	r.mustPropose("x")
	if !r.node.Current() {
		t.Error("the only member has to ask")
	}
	r.close()
	if r.node.Current() {
		t.Error("one that has stopped answers")
	}
	for _, member := range startCluster(t).rigs {
		if member.node.Current() {
			t.Error("one of three does not ask")
		}
	}
}

// A confirmation of the leader does not wait for the state machine. A read of the same question does.
func TestConfirmationBeforeApply(t *testing.T) {
	_, lead, _ := calmCluster(t, nil)
	l := lead.node.loop
	confirmed, readable := make(chan error, 1), make(chan error, 1)
	for _, r := range []read{{confirmed, true}, {readable, false}} {
		if err := l.n.reads.add(r); err != nil {
			t.Fatal(err)
		}
	}
	l.reads.ask()
	if len(confirmed) > 0 {
		t.Fatal("the leader is confirmed without a quorum")
	}
	l.reads.takeAnswer(binary.BigEndian.AppendUint64(nil, l.reads.question), l.applied+1, l.applied)
	if len(confirmed) != 1 || len(readable) != 0 {
		t.Errorf("%d confirmations and %d reads are answered", len(confirmed), len(readable))
	}
}
