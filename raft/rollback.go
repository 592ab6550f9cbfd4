package raft

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"pando/internal/host/datadir"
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
	"Start that copy, if there is one. Remove the member from the cluster otherwise, move its data directory aside, and add it again or let it --join")

// checkHeartbeat reports whether the log has what a heartbeat says that it has: its commit index is
// one that this member has acknowledged in that term. The library would panic, or commit other entries.
func (l *loop) checkHeartbeat(m *raftpb.Message) bool {
	if m.GetTerm() < l.term {
		return true
	}
	last := l.storage.end().index
	if m.GetCommit() > last || m.GetTerm() > l.term && m.GetCommit() > l.rn.BasicStatus().GetCommit() {
		l.startup.unfit = fmt.Errorf("%w (the leader knows of entry %d, the last one here is %d)", ErrLogTooShort, m.GetCommit(), last)
		l.failIfUnfit()
		return false
	}
	if l.appliedTerm == m.GetTerm() {
		l.caution = nil
	}
	return true
}

// checkAppend reports whether a leader's entries agree with those that are committed here. They always
// do, unless a majority was rolled back. The library would acknowledge them without a look.
func (l *loop) checkAppend(m *raftpb.Message) bool {
	theirs := endIn(m)
	for _, e := range m.GetEntries() {
		if e.GetIndex() > l.committed() {
			break
		}
		theirs = logEnd{e.GetTerm(), e.GetIndex()}
	}
	return l.checkTerms(m, theirs) && l.checkOverlap(m)
}

func (l *loop) committed() uint64 { return max(l.applied, l.startup.replayTo) }

// checkTerms reports whether one log can have both an entry of the sender's and the last one that is
// committed here. Terms never fall along a log.
func (l *loop) checkTerms(m *raftpb.Message, theirs logEnd) bool {
	committed := l.committed()
	ours, err := l.storage.Term(committed)
	forked := theirs.index <= committed && theirs.term > ours || theirs.index >= committed && theirs.term < ours
	if !forked || err != nil || theirs.term == 0 || m.GetTerm() < max(l.term, ours) {
		return true
	}
	l.stopForked(m, logEnd{ours, committed})
	return false
}

// checkOverlap compares an append with the stored entries of the same indexes. Two commands with one
// index and term show that a term was used twice. The library would take one for the other.
func (l *loop) checkOverlap(m *raftpb.Message) bool {
	last, _ := l.storage.LastIndex() // a storage in memory never fails
	for _, e := range m.GetEntries() {
		index := e.GetIndex()
		if index > last || m.GetTerm() < l.term {
			break
		}
		switch ours, err := l.storage.Entries(index, index+1, 0); {
		case err != nil: // a snapshot covers it
		case ours[0].GetTerm() != e.GetTerm():
			if before, _ := l.storage.Term(m.GetIndex()); before == m.GetLogTerm() { // else the leader goes further back
				l.discarded.save(l.n, l.storage, index, l.storage.end())
			}
			return true
		case e.GetType() == raftpb.EntryNormal && !bytes.Equal(ours[0].GetData(), e.GetData()):
			l.stopForked(m, logEnd{e.GetTerm(), index})
			return false
		}
	}
	return true
}

// checkSnapshot is checkAppend for a snapshot. Its last entry shows only some forks: package fork
// asks the leader about the others.
func (l *loop) checkSnapshot(m *raftpb.Message) bool {
	at := m.GetSnapshot().GetMetadata()
	if l.startup.unfit != nil || !l.checkTerms(m, logEnd{at.GetTerm(), at.GetIndex()}) {
		return false
	}
	// The log stays only if it has the snapshot's last entry. An equal term before that proves nothing:
	// it may have been used twice.
	if ours, _ := l.storage.Term(at.GetIndex()); ours != at.GetTerm() && m.GetTerm() >= l.term && !l.answersOnly(m) {
		l.discarded.save(l.n, l.storage, l.committed()+1, l.storage.end())
	}
	return true
}

func (l *loop) stopForked(m *raftpb.Message, ours logEnd) {
	l.startup.unfit = datadir.Forked(m.GetFrom(), ours.index, ours.term)
	l.failIfUnfit()
}

// failIfUnfit waits for the end of the replay: the caller needs the members in the log to look
// for the cause. Until then the member takes no message.
func (l *loop) failIfUnfit() {
	if l.startup.unfit != nil && l.startup.replayed {
		l.n.fail(l.startup.unfit)
	}
}

// How many election timeouts a cautious member waits for a silent voter, and for the campaign of
// one with a longer log.
const silentPatience, longerPatience = 2, 6

func endIn(m *raftpb.Message) logEnd { return logEnd{m.GetLogTerm(), m.GetIndex()} }

// caution is what a cautious member knows of the other logs.
type caution struct {
	ends  map[uint64]logEnd
	ticks uint64 // since the first answer
}

// allows reports whether a candidate with that log may be elected. A nil caution allows all.
func (c *caution) allows(candidate logEnd, voters []uint64, v *liveness) bool {
	return c == nil || !slices.ContainsFunc(voters, func(id uint64) bool {
		end, known := c.ends[id]
		longer := end.compare(candidate) > 0
		return longer || !known && id != v.self && c.ticks < silentPatience*v.timeout
	})
}

// askForLogEnds is called by each tick.
func (l *loop) askForLogEnds() {
	c := l.caution
	if c == nil || l.replaying() {
		return
	}
	if len(l.liveness.heard) > 0 {
		c.ticks++
	}
	if l.leading || c.ticks > longerPatience*l.liveness.timeout {
		l.caution = nil
		return
	}
	for _, id := range l.conf.GetVoters() {
		if _, known := c.ends[id]; !known && id != l.n.meta.NodeID && l.compat.isPando(id) {
			l.tellLogEnd(id, false)
		}
	}
}

func tellsLogEnd(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgHeartbeatResp && m.GetLogTerm() != 0
}

func (l *loop) tellLogEnd(to uint64, answers bool) {
	end := l.storage.end()
	l.outbox.add(&raftpb.Message{
		Type: raftpb.MsgHeartbeatResp.Enum(), From: &l.n.meta.NodeID, To: &to, Term: new(l.term),
		LogTerm: &end.term, Index: &end.index, Reject: &answers, RejectHint: new(takesRestricted),
	})
}

// guardAgainstRollback reports whether the library may see a message.
func (l *loop) guardAgainstRollback(m *raftpb.Message) bool {
	if l.leading {
		l.discarded.ledIn = l.term
	}
	switch m.GetType() {
	case raftpb.MsgSnap:
		return l.checkSnapshot(m)
	case raftpb.MsgHeartbeat:
		return l.checkHeartbeat(m)
	case raftpb.MsgApp:
		return l.checkAppend(m)
	case raftpb.MsgHeartbeatResp:
		if !tellsLogEnd(m) {
			return true
		}
		if l.caution != nil {
			l.caution.ends[m.GetFrom()] = endIn(m)
		}
		if !m.GetReject() && l.storage.end().term > 0 {
			l.tellLogEnd(m.GetFrom(), true)
		}
		return false
	case raftpb.MsgVote, raftpb.MsgPreVote:
		handedOver := len(m.GetContext()) > 0 // by a leader, which has sent all its entries
		return handedOver || l.caution.allows(endIn(m), l.conf.GetVoters(), &l.liveness)
	case raftpb.MsgPreVoteResp:
		return m.GetReject() || l.caution.allows(l.storage.end(), l.conf.GetVoters(), &l.liveness)
	}
	return true
}
