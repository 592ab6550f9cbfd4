package server

import (
	"go.etcd.io/raft/v3/raftpb"

	"pando/internal/member/founding"
)

// This file keeps a member that may have lost its disk out of elections.

// FoundingMark is what the transport compares with each peer's.
func (p *peers) FoundingMark() string { return p.mark.String() }

// MetMarked remembers the last member that has shown a mark while this one had none.
func (p *peers) MetMarked(id uint64) { p.markedPeer.Store(id) }

// barred is raft.Config.Barred. Besides the quarantined, it bars this member if it has never followed
// a leader while a connected peer has a mark. A quorum has stored that mark, so only members that have
// lost their disks could elect this one. They have to elect a peer that has the data.
func (p *peers) barred(id uint64) bool {
	t := p.transport.Load()
	blank := t != nil && founding.Blank(p.store.View()) && id == p.node.Status().MemberID
	return blank && !t.ActiveSince(p.markedPeer.Load()).IsZero() || p.equal.Barred(id)
}

// AllowVotes implements rollcall.Links.
func (p *peers) AllowVotes(allowed bool) { p.votesAllowed.Store(allowed) }

// withholdsVote reports whether m asks a blank member for its vote before a roll call has shown that
// it has forgotten nothing.
func (p *peers) withholdsVote(m *raftpb.Message) bool {
	asks := m.GetType() == raftpb.MsgVote || m.GetType() == raftpb.MsgPreVote
	return asks && p.markedPeer.Load() != 0 && !p.votesAllowed.Load() && founding.Blank(p.store.View())
}
