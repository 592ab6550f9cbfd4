package raft

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"pando/raft/wal"
)

// checkFingerprints: what package fork reads from a log is the same on all members.
func (c *checker) checkFingerprints(members ...*simMember) {
	upTo := uint64(math.MaxUint64)
	var before wal.Fingerprint
	for _, m := range members {
		found, _ := wal.LastCommitted(m.disk, "/data/member/wal", upTo)
		if found.Index == before.Index && found != before {
			c.fail("member %d has committed %+v, and another one %+v", m.id, found, before)
		}
		before, upTo = found, found.Index
	}
}

// TestHolderOfALostWrite: a follower has stored a write, and has not heard of its commit. Then a
// leader without it appears.
func TestHolderOfALostWrite(t *testing.T) {
	for name, c := range map[string]struct {
		later            uint64 // terms
		snapshot, forked bool
		back             uint64 // entries
	}{
		"same term":                       {forked: true},
		"later term":                      {later: 1},
		"snapshot":                        {later: 1, snapshot: true},
		"snapshot of the same term":       {snapshot: true},
		"snapshot over a committed entry": {later: 1, snapshot: true, back: 2, forked: true},
	} {
		t.Run(name, func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, 1)
			rng := rand.New(rand.NewPCG(1, 0))
			s := newSimulation(rng, calm(rng, 3))
			for _, m := range s.members {
				m.start()
			}
			s.comeToRest("at first")
			leader := s.leader().id
			holder := s.member(leader%3 + 1)
			l := holder.node.loop
			s.isolate([]uint64{holder.id})
			end := l.storage.end()
			appendOf := func(term uint64, data string) *raftpb.Message {
				return &raftpb.Message{
					Type: raftpb.MsgApp.Enum(), From: &leader, To: &holder.id, Term: &term, Index: &end.index, LogTerm: &end.term,
					Entries: []*raftpb.Entry{{Index: new(end.index + 1), Term: &term, Data: []byte(data)}},
				}
			}
			holder.deliver(appendOf(end.term, "acknowledged"))
			s.until(time.Second, func() bool { return l.storage.end() != end })

			m := appendOf(end.term+c.later, "other")
			if c.snapshot {
				m.Type = raftpb.MsgSnap.Enum()
				m.Snapshot = &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Index: new(end.index + 2 - c.back), Term: m.Term}}
				l.snapshots.incoming = &incoming{message: m}
			}
			if taken := l.admits(m); taken == c.forked || holder.stopping() != c.forked {
				t.Fatalf("taken: %t; %v", taken, l.logChecks.unfit)
			}
			var saved []byte
			if f, err := holder.disk.OpenFile(fmt.Sprintf("/data/member/discarded-%016x-%016x", end.term, end.index+1), os.O_RDONLY, 0); err == nil {
				saved, _ = io.ReadAll(f)
			}
			if !c.forked && !strings.Contains(string(saved), `"acknowledged"`) {
				t.Errorf("the copy is %q", saved)
			}
		})
	}
}

// A rolled-back follower rejects every probe, and the library repeats the probe at once. The next
// heartbeat ends that storm. Without heartbeats it goes on, and the simulation has to notice.
func TestHeartbeatEndsAStormOfProbes(t *testing.T) {
	for _, heartbeats := range []bool{true, false} {
		s, lead, follower := calmCluster(t, func(p *simPlan) { p.latency = 10 * time.Microsecond })
		image := copyOf(follower.disk)
		follower.writesWithin(time.Second)
		follower.crash(false)
		(&repairs{s: s}).install(follower, image)
		s.net.drops = func(m *raftpb.Message) bool {
			return !heartbeats && m.GetType() == raftpb.MsgHeartbeat && m.GetTo() == follower.id
		}
		follower.start()
		lead.node.ReportUnreachable(follower.id)
		lead.writesWithin(time.Second)
		lead.writesWithin(time.Second)
		s.pass(2 * maxStormSeconds * time.Second)
		ended := follower.node == nil && s.check.violation == ""
		noticed := strings.Contains(s.check.violation, "storm")
		if ended != heartbeats || noticed == heartbeats {
			t.Errorf("with heartbeats %t, the storm has ended: %t. %s", heartbeats, ended, s.check.violation)
		}
	}
}

// A request for a vote may outlive the log that it describes. If the others waited for that log,
// they would give up in the end, and could then elect the shortest log.
func TestNobodyWaitsForALogThatItsCandidateHasLost(t *testing.T) {
	electsDespiteStaleReport(t, raftpb.MsgPreVote, 0)
}

// A reply about the end of a log may outlive that log too, and arrive after the current reply.
func TestNobodyWaitsForALogThatItsVoterHasLost(t *testing.T) {
	electsDespiteStaleReport(t, raftpb.MsgHeartbeatResp, 500*time.Millisecond)
}

// electsDespiteStaleReport restarts a cluster. After a delay, a message tells the others of an entry that
// its sender no longer has. They have to elect a leader before their patience ends.
func electsDespiteStaleReport(t *testing.T, kind raftpb.MessageType, delay time.Duration) {
	s, _, lost := calmCluster(t, func(p *simPlan) { p.cautious = true })
	end := lost.node.loop.storage.end()
	s.net.drops = func(m *raftpb.Message) bool { // a new campaign would overwrite the stale report
		return m.GetType() == raftpb.MsgPreVote && m.GetFrom() == lost.id
	}
	for _, m := range s.members {
		m.crash(false)
	}
	for _, m := range s.members {
		m.start()
	}
	s.pass(delay)
	if s.leader() != nil {
		t.Fatal("the election has come before the stale report")
	}
	for _, m := range s.members {
		if m != lost {
			m.deliver(&raftpb.Message{
				Type: &kind, From: &lost.id, To: &m.id, Term: new(end.term + 1),
				LogTerm: &end.term, Index: new(end.index + 1), RejectHint: new(takesRestricted),
			})
		}
	}
	s.within(4*time.Second, "an election", func() bool { return s.leader() != nil })
	if s.check.violation != "" {
		t.Error(s.check.violation)
	}
}

// restartedHeir returns a follower that has just restarted, and has heard no heartbeat. Only the leader and
// that follower had stored the last write.
func restartedHeir(t *testing.T, rolledBack bool) (s *simulation, lead, heir *simMember) {
	s, lead, heir = calmCluster(t, func(p *simPlan) { p.cautious = true })
	lagging, image := s.members[heir.id%3], copyOf(heir.disk)
	s.net.drops = func(m *raftpb.Message) bool {
		if m.GetTo() == lagging.id {
			return m.GetType() == raftpb.MsgApp
		}
		return m.GetType() == raftpb.MsgHeartbeat
	}
	lead.writesWithin(time.Second)
	heir.crash(false)
	if rolledBack {
		newRepairs(s).install(heir, image)
	}
	heir.start()
	s.pass(200 * time.Millisecond)
	return s, lead, heir
}

// A handover skips the pre-vote, and may reach a starting member before the first heartbeat does. The
// member accepts the handover only if it still has the entries that it has acknowledged.
func TestHandoverToAMemberThatHasJustStarted(t *testing.T) {
	for _, rolledBack := range []bool{false, true} {
		s, lead, heir := restartedHeir(t, rolledBack)
		lead.ask(func() { lead.node.loop.handover.transferTo(heir.id) })
		s.pass(100 * time.Millisecond)
		if lead.leads() != rolledBack || heir.leads() == rolledBack {
			t.Errorf("rolled back: %t. %s\n%s", rolledBack, s.check.violation, s.describeMembers())
		}
	}
}

// A limit that docs/dev/raft.md states. A leader is rolled back while the only other holder of its
// write is away, and its term is used again. The returning holder takes its entry for the new one,
// because the leader's probe compares only index and term.
func TestTermThatIsUsedTwiceCanForkUnnoticed(t *testing.T) {
	s, holder, lost := calmCluster(t, func(p *simPlan) { p.cautious = true })
	third := s.members[lost.id%3]
	handOver := func(from, to *simMember) {
		from.ask(func() { from.node.loop.handover.transferTo(to.id) })
		s.within(time.Second, "a handover", to.leads)
		s.pass(time.Second)
	}
	third.crash(false)
	image := copyOf(lost.disk)
	handOver(holder, lost)
	lost.writesWithin(time.Second)
	holder.crash(true)
	lost.crash(true)
	(&repairs{s: s}).install(lost, image)
	s.check = s.check.withoutLastCommand()

	lost.start()
	third.start()
	s.within(20*time.Second, "an election", func() bool { return s.leader() != nil })
	first, second := lost, third
	if third.leads() {
		first, second = third, lost
	}
	first.writesWithin(time.Second)
	first.writesWithin(time.Second)
	handOver(first, second)
	if s.check.violation != "" {
		t.Fatal(s.check.violation)
	}
	holder.start()
	s.pass(3 * time.Second)
	if !strings.Contains(s.check.violation, fmt.Sprintf("member %d applies at index", holder.id)) {
		t.Errorf("no fork was applied, so docs/dev/raft.md is out of date: %q", s.check.violation)
	}
}

// withoutLastCommand returns a checker that has forgotten the last command, and who led which term.
func (c *checker) withoutLastCommand() checker {
	earlier := newChecker()
	earlier.lastConf, earlier.lastIndex = c.lastConf, c.lastIndex
	earlier.order = c.order[:len(c.order)-1]
	for _, index := range earlier.order {
		earlier.chain[index] = c.chain[index]
	}
	return earlier
}

// The leader can count an acknowledgement after its sender was rolled back. So a heartbeat from before
// that moment does not show that the member has all that it has acknowledged.
func TestEarlyHeartbeatDoesNotEndTheRollbackCheck(t *testing.T) {
	s, lead, heir := restartedHeir(t, true)
	before := heir.node.loop.storage.end()
	heir.deliver(&raftpb.Message{
		Type: raftpb.MsgHeartbeat.Enum(), From: &lead.id, To: &heir.id, Term: &before.term, Commit: &before.index,
		RejectHint: new(takesRestricted),
	})
	lead.ask(func() { lead.node.loop.handover.transferTo(heir.id) })
	s.pass(100 * time.Millisecond)
	if !lead.leads() || s.check.violation != "" {
		t.Errorf("%s\n%s", s.check.violation, s.describeMembers())
	}
}

// An ordinary restart under load ends the check within a few heartbeats, so the next election does
// not wait for the log of a leader that has died.
func TestRollbackCheckEndsSoonUnderLoad(t *testing.T) {
	s, lead, restarted := calmCluster(t, func(p *simPlan) { p.cautious = true })
	restarted.crash(false)
	lead.writesWithin(time.Second)
	restarted.start()
	for began := s.now; s.now-began < 3*restarted.node.cfg.Heartbeat; {
		lead.writesWithin(time.Second)
	}
	if restarted.node.loop.logChecks.rollbackCheck != nil {
		t.Errorf("the member still doubts its log\n%s", s.describeMembers())
	}
}

// A rolling restart stops the leader as soon as the last member is ready, which can be before that
// member's first tick. The election must not wait for the log of the stopped leader.
func TestMemberThatHasJustBecomeReadyDelaysNoElection(t *testing.T) {
	for downtime := time.Duration(0); downtime < 100*time.Millisecond; downtime += 20 * time.Millisecond {
		s, lead, restarted := calmCluster(t, func(p *simPlan) { p.cautious = true })
		restarted.crash(false)
		s.pass(downtime)
		restarted.start()
		lead.writesWithin(time.Second)
		s.within(time.Second, "the start", func() bool { return restarted.node.loop.startup.ready })
		lead.crash(false)
		for _, m := range []*simMember{restarted, s.members[restarted.id%3]} {
			m.ask(func() { m.node.loop.failover.doubt(lead.id) })
		}
		s.within(restarted.node.cfg.Election, "an election", func() bool { return s.leader() != nil })
		if s.check.violation != "" {
			t.Errorf("after a downtime of %v: %s", downtime, s.check.violation)
		}
	}
}
