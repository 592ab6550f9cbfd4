package raft

import (
	"errors"
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// setClock is an environment whose time the test sets.
type setClock struct {
	environment
	at *time.Time
}

func (c setClock) now() time.Time { return *c.at }

type restrictsR struct{}

func (restrictsR) Restricted(data []byte) bool { return string(data) == "r" }

func markedMessage(kind raftpb.MessageType, term, mark uint64) *raftpb.Message {
	return &raftpb.Message{Type: &kind, From: new(uint64(2)), Term: &term, RejectHint: &mark}
}

func TestRestrictedEntriesNeedARecentMark(t *testing.T) {
	now := time.Now()
	cfg := &Config{Election: time.Second, env: setClock{at: &now}}
	r := restrictions{view: &view{cfg: cfg}, sm: restrictsR{}, adverts: map[uint64]advert{}}
	hear := func(mark uint64) func() {
		return func() { r.hear(markedMessage(raftpb.MsgHeartbeatResp, 1, mark)) }
	}
	for i, step := range []struct {
		do    func()
		sent  int
		older bool
	}{
		{func() {}, 1, false},
		{hear(takesRestricted), 3, false},
		{func() { r.lose(2) }, 1, false},
		{hear(0), 1, true},
		{hear(takesRestricted), 3, false},
		{func() { now = now.Add(600 * time.Millisecond) }, 1, false},
	} {
		step.do()
		if sent, older := r.sendable(2, []*raftpb.Entry{{}, {Data: []byte("r")}, {}}); len(sent) != step.sent || older != step.older {
			t.Errorf("step %d: %d entries, older: %v", i, len(sent), older)
		}
	}
}

func TestOlderLeaderGetsNoRestrictedProposal(t *testing.T) {
	v := &view{cfg: &Config{env: realEnvironment{}}, term: 5, leader: 2}
	r := restrictions{view: v, waiters: newWaiters(100), sm: restrictsR{}, adverts: map[uint64]advert{}}
	ps := []*proposal{{id: 1, data: []byte("r"), done: make(chan outcome, 1)}, {id: 2}}
	r.waiters.add(ps[0])
	r.hear(markedMessage(raftpb.MsgHeartbeat, 4, takesRestricted))
	if _, known := r.forLeader(ps); known {
		t.Error("the mark of an earlier term counts")
	}
	r.hear(markedMessage(raftpb.MsgHeartbeat, 5, 0))
	taken, known := r.forLeader(ps)
	if !known || !slices.Equal(taken, ps[1:]) || len(ps[0].done) == 0 || !errors.Is((<-ps[0].done).err, errors.ErrUnsupported) {
		t.Error(taken, known)
	}
}
