package raft

// The invariant of guarantees 5 and 6 in docs/reference/guarantees.md: a member catches up before it is ready.

// readiness is what the checker knows about the start of a member.
type readiness struct {
	ever      bool   // a process has been ready on this disk
	now       bool   // this process is
	committed uint64 // the highest commit index of any member at its start
	led       bool   // this process has seen a leader
	hopeless  uint64 // the last tick at which it had seen no leader yet, or had no room on its disk
}

func (c *checker) starts(m *simMember) {
	blank := m.node.loop.replayTo <= uint64(len(m.boot))
	m.readiness = readiness{ever: m.readiness.ever && !blank, committed: c.committed}
}

// becomesReady checks that a member shows nothing older than what was committed at its start. Only
// one that has been ready before may do so, and only if it has seen no leader or has a full disk.
func (c *checker) becomesReady(m *simMember) {
	r, l := &m.readiness, m.node.loop
	if r.now {
		return
	}
	if !r.led || l.toDisk.noSpace != nil {
		r.hopeless = l.liveness.ticks
	}
	r.led = r.led || l.leader != 0 // afterwards, because the ticks of an event come before its message
	if !isClosed(m.node.Ready()) {
		return
	}
	switch shown := l.applied; {
	case shown >= r.committed:
	case !r.ever:
		c.fail("member %d is ready for the first time at index %d, and %d was committed at its start",
			m.id, shown, r.committed)
	case l.liveness.ticks > r.hopeless+1:
		c.fail("member %d has seen a leader and is ready at index %d, and %d was committed at its start",
			m.id, shown, r.committed)
	}
	r.ever, r.now = true, true
}
