package raft

import (
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// A quarantined member (Config.Barred) has a sound log and a state that is not to be trusted. It never
// campaigns. It still votes and acknowledges entries, because the quorum may need it.
//
// So it may hold committed entries that no other living member has, and then it refuses all of them
// its vote. With such a refusal it passes on the entries that follow the candidate's log. The
// candidate appends them and campaigns again. That is safe because nothing is replaced: its log
// becomes a longer prefix of a former leader's log, as if that leader's message had come late.
//
// A candidate whose log has a different end gets nothing, nor does one that is further behind
// than recall.go reaches. The cluster then waits for another sound member.

// abstains reports whether this member must not campaign. A lone voter has nobody to mislead.
func (l *loop) abstains() bool { return l.n.cfg.Barred(l.n.meta.NodeID) && !l.lone() }

// campaign begins an election, unless this member abstains.
func (l *loop) campaign() error {
	if l.abstains() {
		return nil
	}
	return l.rn.Campaign()
}

// stepUnlessQuarantined is RawNode.Step with the rules for quarantined members.
func (l *loop) stepUnlessQuarantined(m *raftpb.Message) error {
	switch m.GetType() {
	case raftpb.MsgVote, raftpb.MsgPreVote:
		defer l.passLogOn(m)
	case raftpb.MsgTimeoutNow, raftpb.MsgVoteResp, raftpb.MsgPreVoteResp:
		if l.abstains() { // it may have been quarantined in the middle of a campaign
			return nil
		}
	}
	err := l.rn.Step(m)
	if err == nil && m.GetType() == raftpb.MsgPreVoteResp && len(m.GetEntries()) > 0 {
		err = l.extendLog(m)
	}
	return err
}

// passLogOn answers a request for a vote with the entries that the candidate lacks, if this member
// abstains. The library sends a refusal of its own besides.
func (l *loop) passLogOn(request *raftpb.Message) {
	if !l.abstains() || !l.compat.isPando(request.GetFrom()) {
		return
	}
	if l.handleReadies(); l.leader != 0 {
		return
	}
	end := request.GetIndex()
	if first, _ := l.storage.FirstIndex(); end+1 < first {
		l.recall(request.GetFrom()) // for its next request
	}
	last, _ := l.storage.LastIndex() // never fails
	if term, err := l.storage.Term(end); err != nil || term != request.GetLogTerm() || end >= last {
		return
	}
	entries, err := l.storage.Entries(end+1, last+1, maxBatch)
	if err != nil {
		return
	}
	entries, _ = l.restrictions.sendable(request.GetFrom(), entries, &l.liveness)
	l.outbox.add(&raftpb.Message{
		Type: raftpb.MsgPreVoteResp.Enum(), From: &l.n.meta.NodeID, To: request.From, Term: new(l.term),
		Reject: new(true), Index: request.Index, LogTerm: request.LogTerm, Entries: entries,
	})
}

// extendLog appends the entries that passLogOn has sent, if they continue this member's log and
// nobody leads. The library takes entries only from a leader, so this member stands in for one. The
// acknowledgement then goes to itself, and counts for no commit.
func (l *loop) extendLog(m *raftpb.Message) error {
	l.handleReadies()
	last, _ := l.storage.LastIndex() // never fails
	unwritten := l.snapshots.incoming != nil || len(l.toDisk.unwritten()) > 0
	if l.leader != 0 || unwritten || last != m.GetIndex() || l.term < m.GetTerm() || l.replaying() {
		return nil
	}
	l.n.log.Info("taking entries from a member that must not lead",
		zap.String("member", FormatID(m.GetFrom())), zap.Int("entries", len(m.GetEntries())))
	self := &l.n.meta.NodeID
	err := l.rn.Step(&raftpb.Message{
		Type: raftpb.MsgApp.Enum(), From: self, To: self, Term: new(l.term),
		Index: m.Index, LogTerm: m.LogTerm, Entries: m.Entries,
	})
	if err == nil {
		err = l.rn.ForgetLeader()
	}
	if err != nil {
		return err
	}
	return l.campaign()
}
