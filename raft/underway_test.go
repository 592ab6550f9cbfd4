package raft

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// missLargeEntry has a follower miss an entry, and then return. The result counts the copies of that
// entry which the leader sends. The network loses the first of them, as many as lost says.
func missLargeEntry(s *simulation, leader, late *simMember, lost int) (copies *int) {
	late.stop()
	s.lastID++
	s.propose(leader, s.lastID, simCommand(s.lastID, largeAppend), time.Second, func(bool) {})
	s.pass(time.Second)
	copies = new(int)
	s.net.drops = func(msg *raftpb.Message) bool {
		if msg.GetTo() != late.id || entryBytes(msg) < largeAppend {
			return false
		}
		*copies++
		return *copies <= lost
	}
	late.start()
	return copies
}

func TestEntriesUnderWayAreNotRepeated(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		copies := missLargeEntry(s, m[0], m[1], 0)
		m[1].linkDelay = 430 * time.Millisecond
		for range 200 { // each read causes a heartbeat
			s.read(m[0], func() {})
			s.pass(10 * time.Millisecond)
		}
		if *copies != 1 || m[1].node.loop.applied != m[0].node.loop.applied {
			s.check.fail("the entry was sent %d times\n%s", *copies, s.describeMembers())
		}
	})
}

// A report may concern another connection than the one that carries the entries.
func TestSignOfALossRepeatsNoEntriesThatAreCarried(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		copies := missLargeEntry(s, m[0], m[1], 0)
		m[1].linkDelay = 430 * time.Millisecond
		s.within(2*time.Second, "the first copy", func() bool { return *copies > 0 })
		for range 30 {
			m[0].node.ReportUnreachable(m[1].id)
			s.pass(10 * time.Millisecond)
		}
		if *copies != 1 {
			s.check.fail("the entry was sent %d times", *copies)
		}
	})
}

// Nothing reports these losses, as when a congested follower drops entries.
func TestLostEntriesAreRepeatedWithTheNextHeartbeat(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		const lost = 3
		copies := missLargeEntry(s, m[0], m[1], lost)
		m[2].stop()
		s.within(time.Second, "the first copy", func() bool { return *copies > 0 })
		ticks := &m[0].node.loop.liveness.ticks
		first := *ticks
		m[0].writesWithin(time.Second)
		if *ticks > first+lost {
			s.check.fail("%d lost copies have cost %d ticks", lost, *ticks-first)
		}
	})
}

func TestSignOfALossReleasesEntriesAtOnce(t *testing.T) {
	for name, sign := range map[string]func(leader, late *simMember){
		"report": func(leader, late *simMember) { leader.node.ReportUnreachable(late.id) },
		"rejection": func(leader, late *simMember) {
			leader.deliver(&raftpb.Message{
				Type: raftpb.MsgAppResp.Enum(), From: &late.id, To: &leader.id, Term: new(leader.node.loop.term), Reject: new(true),
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, 3, func(s *simulation, m []*simMember) {
				copies := missLargeEntry(s, m[0], m[1], 1)
				s.within(time.Second, "the first copy", func() bool { return *copies == 1 })
				sign(m[0], m[1])
				s.read(m[0], func() {})
				s.within(10*time.Millisecond, "the second copy", func() bool { return *copies == 2 })
			})
		})
	}
}
