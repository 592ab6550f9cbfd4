package raft

import (
	"testing"
	"time"
)

// The members of these stories keep so many events, and a snapshot is due after so many entries.
const storyHistory, storySnapshotCount = 30, 30

// withLateSnapshot runs a script on three members, at each of which a snapshot has begun to wait.
func withLateSnapshot(t *testing.T, tune func(*simPlan), script func(s *simulation, lead, follower *simMember)) {
	t.Helper()
	s, lead, follower := calmCluster(t, func(p *simPlan) {
		p.history, p.snapshotCount = storyHistory, storySnapshotCount
		if tune != nil {
			tune(p)
		}
	})
	s.guarded(t, func() {
		s.writeUntil(lead, "a snapshot waits", func() bool { return lead.waitingSnapshot() > 0 })
		script(s, lead, follower)
	})
}

// waitingSnapshot is the index of the member's late snapshot, or 0.
func (m *simMember) waitingSnapshot() uint64 {
	if late := m.node.snaps.late.Load(); late != nil {
		return late.job.meta.Index
	}
	return 0
}

// writtenSnapshot is the index of the member's newest snapshot on disk, or 0.
func (m *simMember) writtenSnapshot() uint64 {
	if f := m.node.snaps.newest.Load(); f != nil {
		return f.Meta.Index
	}
	return 0
}

// writeUntil writes one command at a time until a condition holds, and returns the number of commands.
// Each write has to succeed.
func (s *simulation) writeUntil(m *simMember, what string, is func() bool) (writes int) {
	for ; !is() && s.check.violation == ""; writes++ {
		if writes == 200 {
			s.check.fail("not after %d writes: %s", writes, what)
		}
		s.within(time.Second, "a write succeeds", m.tryWrite(0, time.Second))
		s.pass(50 * time.Millisecond)
	}
	return writes
}

func TestLateSnapshotWaitsForItsEventsToLeave(t *testing.T) {
	withLateSnapshot(t, nil, func(s *simulation, lead, _ *simMember) {
		index := lead.waitingSnapshot()
		s.never(10*time.Second, "time alone ends the wait", func() bool { return lead.writtenSnapshot() > 0 })
		writes := s.writeUntil(lead, "it is written", func() bool { return lead.writtenSnapshot() > 0 })
		if want := storyHistory - lightHistory/eventBytes; writes != want || lead.writtenSnapshot() != index {
			t.Errorf("snapshot %d is written after %d writes, want %d after %d", lead.writtenSnapshot(), writes, index, want)
		}
		// The log since the image counts towards the next snapshot.
		if writes := s.writeUntil(lead, "the next waits", func() bool { return lead.waitingSnapshot() > 0 }); writes != 1 {
			t.Errorf("the next image is taken after %d writes, want 1", writes)
		}
	})
}

func TestSnapshotCountHoldsBesideALongHistory(t *testing.T) {
	withLateSnapshot(t, func(p *simPlan) { p.history = 1000 }, func(s *simulation, lead, _ *simMember) {
		writes := s.writeUntil(lead, "it is written", func() bool { return lead.writtenSnapshot() > 0 })
		if writes != storySnapshotCount {
			t.Errorf("the snapshot is written after %d writes, want %d", writes, storySnapshotCount)
		}
	})
}

func TestLightHistoryDelaysNoSnapshot(t *testing.T) {
	s, lead, _ := calmCluster(t, func(p *simPlan) { p.history, p.snapshotCount = heavyHistory/eventBytes, storySnapshotCount })
	s.guarded(t, func() {
		s.writeUntil(lead, "a snapshot is written", func() bool { return lead.writtenSnapshot() > 0 })
		if s.tally["late snapshot"] > 0 {
			t.Error("a snapshot was late")
		}
	})
}

func TestRequestDiscardsALateSnapshot(t *testing.T) {
	withLateSnapshot(t, nil, func(s *simulation, lead, _ *simMember) {
		if index := lead.waitingSnapshot(); lead.node.snaps.begun.Load() >= index {
			t.Error("AwaitSnapshot would take the late snapshot for one that is being written")
		}
		lead.node.RequestSnapshot()
		s.within(time.Second, "a write succeeds", lead.tryWrite(0, time.Second))
		s.within(time.Second, "a snapshot has the present state", func() bool { return lead.writtenSnapshot() == lead.sm.at })
		if lead.waitingSnapshot() > 0 {
			t.Error("the older snapshot still waits")
		}
	})
}

// The checker also objects if the follower's own snapshot outlives the leader's.
func TestReturningFollowerNeedNotWaitForALateSnapshot(t *testing.T) {
	withLateSnapshot(t, func(p *simPlan) { p.keepEntries = 4 }, func(s *simulation, lead, follower *simMember) {
		if follower.waitingSnapshot() == 0 {
			t.Fatal("no snapshot waits at the follower")
		}
		s.isolate([]uint64{follower.id})
		end := lead.sm.at + storyHistory/2
		s.writeUntil(lead, "the follower is far behind", func() bool { return lead.sm.at >= end })
		clear(s.net.cut)
		s.within(5*time.Second, "the follower has a snapshot of the present", func() bool { return follower.writtenSnapshot() >= end })
	})
}

func TestNoIdleSnapshotWhileOneWaits(t *testing.T) {
	withLateSnapshot(t, nil, func(s *simulation, lead, _ *simMember) {
		s.writeUntil(lead, "a snapshot is written", func() bool { return lead.writtenSnapshot() > 0 })
		written := lead.writtenSnapshot()
		lead.node.cfg.SnapshotCount = 0
		lead.node.disk.written.Add(minSnapshotBytes)
		s.within(time.Second, "the pause makes a snapshot due, which waits", func() bool { return lead.waitingSnapshot() > 0 })
		s.never(10*time.Second, "an idle snapshot is asked for", func() bool {
			return lead.node.snaps.early.Load() || lead.writtenSnapshot() != written
		})
	})
}

func TestLateSnapshotLetsGoOfALargeTree(t *testing.T) {
	withLateSnapshot(t, nil, func(s *simulation, lead, _ *simMember) {
		index := lead.waitingSnapshot()
		s.lastID++
		s.propose(lead, s.lastID, simPublish(s.lastID, lead.id, 9), time.Second, func(bool) {}) // see ledgerImage.Pinned
		s.within(time.Second, "it is written", func() bool { return lead.writtenSnapshot() == index })
	})
}

// littleMemory allows about 40 entries of log, and 35 more for a late snapshot. The history is far longer.
func littleMemory(p *simPlan) {
	p.history, p.snapshotCount, p.logMemory, p.lateLog = 1000, 10_000, 40*200, 35*200
}

// The snapshot was due long before the log reached its memory. The log may grow with the live history,
// because an earlier snapshot would repeat the values of a history that is still filling.
func TestLateSnapshotWaitsForAtMostOneHistoryOfLog(t *testing.T) {
	withLateSnapshot(t, func(p *simPlan) { p.history = 1000 }, func(s *simulation, lead, _ *simMember) {
		late := lead.node.snaps.late.Load()
		write := func(logBytes int64) {
			lead.node.snaps.lastLog.Add(-logBytes)
			s.within(time.Second, "a write succeeds", lead.tryWrite(0, time.Second))
		}
		write(late.weight)
		for range 10 {
			write(eventBytes)
		}
		s.never(time.Second, "it is written while the history fills", func() bool { return lead.writtenSnapshot() > 0 })
		write(2 * eventBytes)
		s.within(time.Second, "it is written", func() bool { return lead.writtenSnapshot() == late.job.meta.Index })
	})
}

// The log that was replayed counts towards the bound, although each restart discards the late snapshot.
func TestRestartsDoNotLengthenTheLog(t *testing.T) {
	withLateSnapshot(t, littleMemory, func(s *simulation, lead, follower *simMember) {
		longest := uint64(s.plan.logMemory+int(s.plan.lateLog)) / entryCost
		for range 20 {
			follower.stop()
			follower.start()
			s.pass(time.Second)
			end := lead.sm.at + 10
			s.writeUntil(lead, "ten writes", func() bool { return lead.sm.at >= end })
			if log := follower.sm.at - follower.writtenSnapshot(); log > longest+uint64(s.plan.logMemory/entryCost) {
				t.Fatalf("a start would replay %d entries", log)
			}
		}
		if follower.writtenSnapshot() == 0 {
			t.Error("no snapshot was written")
		}
	})
}

// A snapshot after the first batch would hide the rest of the replayed log from the count.
func TestNoSnapshotBeginsDuringTheReplay(t *testing.T) {
	withLateSnapshot(t, nil, func(s *simulation, _, follower *simMember) {
		follower.stop()
		follower.start()
		n := follower.node
		n.apply.at.Index = n.loop.replayTo - 1 // as between two batches of a long log
		n.RequestSnapshot()
		n.apply.nudged()
		if n.snaps.busy.Load() {
			t.Fatal("a snapshot has begun")
		}
		s.within(time.Second, "the request is served afterwards", func() bool { return follower.writtenSnapshot() >= n.loop.replayTo })
	})
}

// The log has outgrown its memory by the time that the writing begins. Writes wait only for the log
// that comes after that moment.
func TestWritesGoOnWhileALateSnapshotIsWritten(t *testing.T) {
	withLateSnapshot(t, littleMemory, func(s *simulation, lead, _ *simMember) {
		snaps := lead.node.snaps
		for writes := 0; !snaps.busy.Load(); writes++ {
			if lead.node.loop.awaitsSnapshot() || writes == 100 {
				t.Fatalf("after %d writes, the snapshot still waits, or holds up writes", writes)
			}
			s.within(time.Second, "a write succeeds", lead.tryWrite(0, time.Second))
		}
		s.pass(time.Millisecond)
		if !snaps.busy.Load() || lead.node.loop.awaitsSnapshot() {
			t.Error("writes wait for the snapshot at once")
		}
		lead.node.disk.written.Add(snaps.memory / 2)
		if !lead.node.loop.awaitsSnapshot() {
			t.Error("writes do not wait for a snapshot that the log has outrun")
		}
	})
}
