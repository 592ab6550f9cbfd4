package raft

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// A disk that was rolled back has a whole log which lacks entries that its member has acknowledged.
// Nothing on it shows that. The leader that has counted those entries gives it away with its next
// heartbeat. If that leader has been restarted too, the member's vote could elect one without them.
//
// So with Config.Cautious, a member that starts asks the voters where their logs end. Until it has
// caught up with a leader, it helps to elect only the longest log. It waits for that no longer than a
// few election timeouts, because a quorum has to be enough.
//
// The question is a MsgHeartbeatResp with the end of the sender's log, and the answer is the same with
// Reject. Other programs take both for what their type says.

// ErrLogTooShort stops a member that a leader knows to have held more than it
// holds: its disk was wiped or exchanged under its old identity. Letting it vote
// could lose acknowledged writes.
var ErrLogTooShort = errors.New("this member's log is shorter than what it has acknowledged to the cluster before: its disk was emptied or exchanged, or a copy of it has run elsewhere. " +
	"Start that copy, if there is one. Otherwise replace the member with `pando rejoin`")

// logChecks compares this member's log with what the others say about it, and about their own.
type logChecks struct {
	*view
	outbox *outbox

	unfit         error          // why this member has to stop
	rollbackCheck *rollbackCheck // nil unless the log may have been rolled back
	doubtedTerm   uint64         // up to this term, the member may have cast a vote that its disk has lost
	discarded     discarded
}

// checkLog reports whether a leader's message agrees with this log. Otherwise it sets unfit.
func (g *logChecks) checkLog(m *raftpb.Message) bool {
	if g.leading {
		g.discarded.ledIn = g.term
	}
	switch m.GetType() {
	case raftpb.MsgSnap:
		return g.checkSnapshot(m)
	case raftpb.MsgHeartbeat:
		return g.checkHeartbeat(m)
	case raftpb.MsgApp:
		return g.checkAppend(m)
	}
	return true
}

// checkHeartbeat reports whether the log has what a heartbeat says that it has: its commit index is
// one that this member has acknowledged in that term. The library would panic, or commit other entries.
func (g *logChecks) checkHeartbeat(m *raftpb.Message) bool {
	if m.GetTerm() < g.term {
		return true
	}
	last := g.storage.end().index
	if m.GetCommit() > last || m.GetTerm() > g.term && m.GetCommit() > g.lib.BasicStatus().GetCommit() {
		g.unfit = fmt.Errorf("%w (the leader knows of entry %d, the last one here is %d)", ErrLogTooShort, m.GetCommit(), last)
		return false
	}
	if g.rollbackCheck != nil && g.hasCaughtUp(m.GetFrom(), m.GetTerm()) {
		g.rollbackCheck = nil
	}
	return true
}

// hasCaughtUp reports whether this log has all that a leader has reported of its own log. A heartbeat
// alone does not show that: the leader may yet count an acknowledgement from before the rollback.
func (g *logChecks) hasCaughtUp(leader, term uint64) bool {
	if g.appliedTerm != term {
		return false
	}
	if !g.compat.isPando(leader) { // etcd reports nothing
		return true
	}
	end, reported := g.rollbackCheck.ends[leader]
	return reported && end.compare(g.storage.end()) <= 0
}

// checkAppend reports whether a leader's entries agree with those that are committed here. They always
// do, unless a majority was rolled back. The library would acknowledge them without a look.
func (g *logChecks) checkAppend(m *raftpb.Message) bool {
	theirs := endIn(m)
	for _, e := range m.GetEntries() {
		if e.GetIndex() > g.committed() {
			break
		}
		theirs = logEnd{e.GetTerm(), e.GetIndex()}
	}
	return g.checkTerms(m, theirs) && g.checkOverlap(m)
}

func (g *logChecks) committed() uint64 { return max(g.applied, g.replayTo) }

// checkTerms reports whether one log can have both an entry of the sender's and the last one that is
// committed here. Terms never fall along a log.
func (g *logChecks) checkTerms(m *raftpb.Message, theirs logEnd) bool {
	committed := g.committed()
	ours, err := g.storage.Term(committed)
	forked := theirs.index <= committed && theirs.term > ours || theirs.index >= committed && theirs.term < ours
	if !forked || err != nil || theirs.term == 0 || m.GetTerm() < max(g.term, ours) {
		return true
	}
	g.stopForked(m, logEnd{ours, committed})
	return false
}

// checkOverlap compares an append with the stored entries of the same indexes. Two commands with one
// index and term show that a term was used twice. The library would take one for the other.
func (g *logChecks) checkOverlap(m *raftpb.Message) bool {
	last, _ := g.storage.LastIndex() // a storage in memory never fails
	for _, e := range m.GetEntries() {
		index := e.GetIndex()
		if index > last || m.GetTerm() < g.term {
			break
		}
		switch ours, err := g.storage.Entries(index, index+1, 0); {
		case err != nil: // a snapshot covers it
		case ours[0].GetTerm() != e.GetTerm():
			if before, _ := g.storage.Term(m.GetIndex()); before == m.GetLogTerm() { // else the leader goes further back
				g.discarded.save(g.view, index)
			}
			return true
		case e.GetType() == raftpb.EntryNormal && !bytes.Equal(ours[0].GetData(), e.GetData()):
			g.stopForked(m, logEnd{e.GetTerm(), index})
			return false
		}
	}
	return true
}

// checkSnapshot is checkAppend for a snapshot. Its last entry shows only some forks: package fork
// asks the leader about the others.
func (g *logChecks) checkSnapshot(m *raftpb.Message) bool {
	at := m.GetSnapshot().GetMetadata()
	if !g.checkTerms(m, logEnd{at.GetTerm(), at.GetIndex()}) {
		return false
	}
	// The log stays only if it has the snapshot's last entry. An equal term before that proves nothing:
	// it may have been used twice.
	if ours, _ := g.storage.Term(at.GetIndex()); ours != at.GetTerm() && m.GetTerm() >= g.term && !g.answersOnly(m) {
		g.discarded.save(g.view, g.committed()+1)
	}
	return true
}

func (g *logChecks) stopForked(m *raftpb.Message, ours logEnd) {
	g.unfit = Forked(m.GetFrom(), ours.index, ours.term)
}

// Forked is the error of a member that has an entry which its leader should have, and lacks. That is
// no damage, and no repair applies.
func Forked(leader, index, term uint64) error {
	return fmt.Errorf("the logs have forked: the leader %x lacks this member's entry %d of term %d. "+
		"Disks were rolled back, and each side may have writes that the other lacks, so keep a copy of every data directory. "+
		"To go on with the leader's data, run `pando rejoin` here. "+
		"To go on with this member's, stop the others and run `pando recover` here", leader, index, term)
}

// How many election timeouts a cautious member waits for a silent voter, and for the campaign of
// one with a longer log.
const silentPatience, longerPatience = 2, 6

func endIn(m *raftpb.Message) logEnd { return logEnd{m.GetLogTerm(), m.GetIndex()} }

// rollbackCheck is what a cautious member knows of the other logs.
type rollbackCheck struct {
	ends       map[uint64]logEnd
	candidates map[uint64]logEnd // which a rolled-back log may not list as voters
	ticks      uint64            // since the first answer
}

func newRollbackCheck(v *view) *rollbackCheck {
	if !v.cfg.Cautious || v.storage.end().index == 0 {
		return nil
	}
	return &rollbackCheck{ends: map[uint64]logEnd{}, candidates: map[uint64]logEnd{}}
}

// allows reports whether a candidate with that log may be elected. A nil rollbackCheck allows all.
func (c *rollbackCheck) allows(candidate logEnd, voters []uint64, v *liveness) bool {
	if c == nil {
		return true
	}
	for _, end := range c.candidates {
		if end.compare(candidate) > 0 {
			return false
		}
	}
	return !slices.ContainsFunc(voters, func(id uint64) bool {
		end, known := c.ends[id]
		longer := end.compare(candidate) > 0
		return longer || !known && id != v.self && c.ticks < silentPatience*v.timeout
	})
}

// askForLogEnds is called by each tick. It also asks the voters that have replied, because a reply can
// be older than its sender's rollback.
func (g *logChecks) askForLogEnds() {
	c := g.rollbackCheck
	if c == nil || g.replaying() {
		return
	}
	if len(g.liveness.heard) > 0 {
		c.ticks++
	}
	if g.leading || c.ticks > longerPatience*g.liveness.timeout {
		g.rollbackCheck = nil
	}
	g.askVoters()
}

// askVoters asks the other voters where their logs end, while the rollback check lasts.
func (g *logChecks) askVoters() {
	if g.rollbackCheck == nil {
		return
	}
	for _, id := range g.conf.GetVoters() {
		if id != g.self && g.compat.isPando(id) {
			g.tellLogEnd(id, false)
		}
	}
}

func tellsLogEnd(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgHeartbeatResp && m.GetLogTerm() != 0
}

func (g *logChecks) tellLogEnd(to uint64, answers bool) {
	end := g.storage.end()
	g.outbox.add(&raftpb.Message{
		Type: raftpb.MsgHeartbeatResp.Enum(), From: &g.self, To: &to, Term: new(g.term),
		LogTerm: &end.term, Index: &end.index, Reject: &answers, RejectHint: new(takesRestricted),
	})
}

// hear is called for each message from another member. Only a candidate's latest report of its log
// counts, because the candidate may have lost entries since it asked for a vote.
func (g *logChecks) hear(m *raftpb.Message) {
	c := g.rollbackCheck
	if c == nil {
		return
	}
	_, campaigned := c.candidates[m.GetFrom()]
	campaigns := m.GetType() == raftpb.MsgVote || m.GetType() == raftpb.MsgPreVote
	if campaigns || (campaigned && tellsLogEnd(m)) {
		c.candidates[m.GetFrom()] = endIn(m)
	}
}

// takeLogEnd notes where another member's log ends, and answers if that member asks.
func (g *logChecks) takeLogEnd(m *raftpb.Message) {
	if c := g.rollbackCheck; c != nil {
		if _, known := c.ends[m.GetFrom()]; !known {
			g.doubtedTerm = max(g.doubtedTerm, m.GetTerm())
		}
		c.ends[m.GetFrom()] = endIn(m)
	}
	if !m.GetReject() && g.storage.end().term > 0 {
		g.tellLogEnd(m.GetFrom(), true)
	}
}

// withholdsVote reports whether m would help to elect a log that may not be the longest, or to use
// a term twice. An election in a doubted term fails, and the next one has a new term.
func (g *logChecks) withholdsVote(m *raftpb.Message) bool {
	elects := m.GetType() == raftpb.MsgVote || m.GetType() == raftpb.MsgVoteResp
	if elects && m.GetTerm() <= g.doubtedTerm {
		return true
	}
	switch m.GetType() {
	case raftpb.MsgVote, raftpb.MsgPreVote:
		handedOver := len(m.GetContext()) > 0 // by a leader, which has sent all its entries
		return !handedOver && !g.rollbackCheck.allows(endIn(m), g.conf.GetVoters(), &g.liveness)
	case raftpb.MsgPreVoteResp, raftpb.MsgTimeoutNow: // either would make this member a candidate
		return !m.GetReject() && !g.rollbackCheck.allows(g.storage.end(), g.conf.GetVoters(), &g.liveness)
	}
	return false
}

// awaitsLongerLog reports whether this member leaves the election to a voter with a longer log.
// Without pre-vote, its own campaigns could keep that voter from winning until the wait is over.
func (g *logChecks) awaitsLongerLog() bool {
	if g.rollbackCheck == nil || g.compat.preVote() {
		return false
	}
	longer := func(id uint64) bool { return g.rollbackCheck.ends[id].compare(g.storage.end()) > 0 }
	return slices.ContainsFunc(g.conf.GetVoters(), longer)
}
