package raft

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// A lost write or a stale read needs several rare events in a row. These invariants check the first
// of them, which happens in every run if the code is wrong.

// sends checks that a vote or an acknowledgement is on the synced disk when it leaves a member.
func (c *checker) sends(m *simMember, msg *raftpb.Message) {
	switch kind := msg.GetType(); {
	case msg.GetReject():
	case kind == raftpb.MsgVote:
		c.campaigns(m)
		c.votes(m, ballot{msg.GetTerm(), m.id})
	case kind == raftpb.MsgVoteResp:
		c.votes(m, ballot{msg.GetTerm(), msg.GetTo()})
	case kind == raftpb.MsgApp && len(msg.GetEntries()) > 0:
		last := msg.GetEntries()[len(msg.GetEntries())-1]
		c.offered[offer{msg.GetTerm(), last.GetIndex()}] = last.GetTerm()
	case kind == raftpb.MsgAppResp && msg.GetIndex() > 0:
		c.acknowledges(m, offer{msg.GetTerm(), msg.GetIndex()})
	}
}

// offer is the last entry of an append.
type offer struct{ leaderTerm, index uint64 }

// votes checks that a member could not vote again in this term after a power cut.
func (c *checker) votes(m *simMember, cast ballot) {
	if synced := m.syncedBallot(); synced != cast && synced.term <= cast.term {
		c.fail("member %d votes for %d in term %d, and has synced a vote for %d in term %d",
			m.id, cast.vote, cast.term, synced.vote, synced.term)
	}
}

// acknowledges checks an acknowledgement. The library may also confirm an entry that a later leader
// has replaced before it was written. That is safe: such an entry can no longer be committed.
func (c *checker) acknowledges(m *simMember, o offer) {
	if o == m.acknowledged {
		return
	}
	if o.leaderTerm != m.acknowledged.leaderTerm && m.syncedBallot().term < o.leaderTerm {
		c.fail("member %d acknowledges entries in term %d before it has synced that term", m.id, o.leaderTerm)
	}
	if m.hasSynced(logEnd{c.offered[o], o.index}) {
		m.acknowledged = o
	} else if m.syncedBallot().term <= o.leaderTerm {
		c.fail("member %d acknowledges entry %d before it has synced it", m.id, o.index)
	}
}

// commits checks that a majority of a leader's voters has synced an entry when that leader takes it
// for committed, in memory or on its disk.
func (c *checker) commits(m *simMember) {
	l := m.node.loop
	c.committed = max(c.committed, l.replayTo)
	if l.appended <= c.committed {
		return
	}
	index := max(l.rn.BasicStatus().GetCommit(), m.node.disk.commit.Load())
	if index <= c.committed {
		return
	}
	c.committed = index
	if !l.leading {
		return
	}
	voters := l.conf.GetVoters()
	holders := slices.DeleteFunc(slices.Clone(voters), func(id uint64) bool {
		voter := m.s.member(id)
		checked := voter.acknowledged.leaderTerm == l.term && voter.acknowledged.index >= index
		return !checked && !voter.wiped && !voter.hasSynced(logEnd{l.term, index})
	})
	if len(holders) <= len(voters)/2 {
		c.fail("member %d commits entry %d, which only %v of the voters %v have synced", m.id, index, holders, voters)
	}
}

// contact is what a member can know about the last time at which a quorum followed a leader.
// A leader learns it from the answers of its voters, and every message passes it on.
type contact struct {
	confirmed time.Duration
	answered  map[uint64]time.Duration // when each member sent its last answer to this one as a leader
}

// hear notes a message that was sent at some time, and the sender's lastQuorum at that time.
func (m *simMember) hear(msg *raftpb.Message, sent, confirmed time.Duration) {
	c, l := &m.contact, m.node.loop
	c.confirmed = max(c.confirmed, confirmed)
	answers := msg.GetType() == raftpb.MsgAppResp || msg.GetType() == raftpb.MsgHeartbeatResp
	if answers && l.leading && msg.GetTerm() == l.term {
		c.answered[msg.GetFrom()] = max(c.answered[msg.GetFrom()], sent)
		m.lastQuorum()
	}
}

// lastQuorum updates contact.confirmed, and returns it.
func (m *simMember) lastQuorum() time.Duration {
	c := &m.contact
	if m.node == nil || !m.node.loop.leading {
		return c.confirmed
	}
	c.answered[m.id] = m.s.now
	times := make([]time.Duration, 0, maxKeptMembers)
	for _, id := range m.node.loop.conf.GetVoters() {
		times = append(times, c.answered[id])
	}
	slices.Sort(times)
	c.confirmed = max(c.confirmed, times[(len(times)-1)/2])
	return c.confirmed
}

// readAnswered checks that a quorum was heard after a linearizable read began.
func (c *checker) readAnswered(m *simMember, began time.Duration) {
	if heard := m.lastQuorum(); heard < began {
		c.fail("member %d answers a read that began at %v, and a quorum was last heard at %v", m.id, began, heard)
	}
}
