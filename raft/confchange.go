package raft

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// applyConfChange applies a membership change to the state machine, which decides whether it is
// valid, and then has the loop apply it to the RawNode.
func (a *applier) applyConfChange(e *raftpb.Entry) error {
	var cc raftpb.ConfChange
	if err := proto.Unmarshal(e.GetData(), &cc); err != nil {
		return fmt.Errorf("log entry %d holds no readable membership change: %w", e.GetIndex(), err)
	}
	demotion := demotes(a.conf, &cc)
	a.applyOrIgnore(&cc)
	learners := len(a.conf.GetLearners())
	q := confRequest{cc: &cc, index: e.GetIndex(), answer: make(chan *raftpb.ConfState, 1)}
	if err := a.n.cfg.env.askLoop(a.n.loop, q); err != nil {
		return err
	}
	a.conf = <-q.answer
	a.selfAdded = a.selfAdded && cc.GetNodeId() != a.n.meta.NodeID
	a.n.sm.MembersAre(e.GetIndex(), e.GetTerm(), a.members())
	if len(a.conf.GetLearners()) < learners || demotion {
		a.n.RequestSnapshot() // etcd 2.3 cannot read a log with learners, nor etcd 3 our changes of their votes
	}
	a.voterless = cc.GetType() == raftpb.ConfChangeRemoveNode && slices.Contains(a.conf.GetVoters(), cc.GetNodeId())
	return nil
}

// applyOrIgnore asks the state machine whether a membership change is valid.
func (a *applier) applyOrIgnore(cc *raftpb.ConfChange) {
	if !promotes(a.conf, cc) && !demotes(a.conf, cc) && !a.n.sm.ApplyConfChange(cc) {
		cc.NodeId = proto.Uint64(0) // the library's word for "changes nothing"
	}
}

// promotes reports whether a change makes a learner a voter. The state machine knows the member
// already and is not asked.
func promotes(conf *raftpb.ConfState, cc *raftpb.ConfChange) bool {
	return cc.GetType() == raftpb.ConfChangeAddNode && len(cc.GetContext()) == 0 && slices.Contains(conf.GetLearners(), cc.GetNodeId())
}

// demotes reports whether a change makes a voter a learner. The state machine is not asked either.
func demotes(conf *raftpb.ConfState, cc *raftpb.ConfChange) bool {
	v := conf.GetVoters()
	return cc.GetType() == AddLearner && len(cc.GetContext()) == 0 && len(v) > 1 && slices.Contains(v, cc.GetNodeId())
}

// confRequest asks the loop to make a committed membership change. The applier sends it and waits for the
// answer: the members after the change.
type confRequest struct {
	cc     *raftpb.ConfChange
	index  uint64 // of its entry
	answer chan *raftpb.ConfState
}

// applyConf makes a membership change and answers the applier.
func (l *loop) applyConf(q confRequest) {
	l.conf = l.membership.apply(q.cc)
	l.membership.changeApplied(q)
	if q.cc.GetType() == RemoveMember {
		delete(l.liveness.heard, q.cc.GetNodeId())
	}
	q.answer <- l.conf
}

// leaveIfRemoved stops the node one election timeout after its removal was published, as etcd 2.3
// does. Until then the others learn that the removal is committed. If a leader of two left at once,
// the other one might still count it, and never find a quorum. Each tick calls it.
func (l *loop) leaveIfRemoved() {
	m := &l.membership
	switch {
	case m.removed == 0 || l.applied < m.removed:
	case l.leaveAt == 0:
		l.leaveAt = l.liveness.ticks + l.liveness.timeout
		l.fired("late leave")
		l.n.leaving.Store(true)
	case l.liveness.ticks >= l.leaveAt:
		l.n.removed()
	case l.leading:
		l.handover.offer()
	}
}
