package raft

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"pando/internal/host/fsys/fsystest"
	"pando/raft/recovery"
	"pando/raft/voters"
)

// simMember is one machine of a simulation: its disk, and the process on it while that runs.
// What the goroutines of a Node do, it does as events of the virtual clock.
type simMember struct {
	s    *simulation
	id   uint64
	disk *fsystest.Memory
	rate float64 // of its clock, 1 is true
	slow float64 // of its disk, 1 is usual
	boot []uint64

	program      program
	exchanged    time.Duration // when it can first connect; 0 if the machine has never had another
	rolledBack   time.Duration // no message that was sent before then reaches it
	slowApply    time.Duration // what its state machine needs for a batch
	linkDelay    time.Duration // what each message to it takes in addition
	hung         bool          // its disk does not answer
	full         bool          // its disk has no room for another file
	onDisk       []func()      // what happens when it does
	quarantined  bool
	shunned      bool            // the others know of its quarantine
	healed       bool            // see demandProgress
	introduced   []uint64        // the members that this process knows besides those in its log
	disconnected map[uint64]bool // those whose end it was told of
	appended     uint64          // the last entry that the checker has seen it append
	acknowledged offer           // the last one that the checker has seen this process acknowledge
	contact      contact
	marked       bool // its disk has the mark of the founding
	founding     *founding
	readiness    readiness
	echoes       map[raftpb.MessageType]packet // see echo

	node   *Node // nil while the process does not run
	sm     *ledger
	life   int      // counts the starts: events of an earlier process do not happen
	paused bool     // SIGSTOP
	held   []func() // what happens when it goes on
	left   bool     // it was removed from the cluster
	told   bool     // this process has published what it is
	dying  bool     // within a crash
	wiped  bool     // its disk was emptied
	force  bool     // --force-new-cluster

	waking   bool // the loop has something to do
	clock    *clock
	ranOut   bool         // its timer has
	timers   int          // resets of it
	asks     []func()     // what other goroutines of the node wait to tell the loop
	writing  *diskWork    // what the disk goroutine is at
	taking   *snapshotJob // what the snapshot goroutine is at
	applying bool         // the apply goroutine is at something
	hurries  int          // resets of the timer for an early campaign
	ops      []operation  // of clients, whose outcome is open
}

// forHistory lets the state of a small container grow and shrink as entries are applied.
func (m *simMember) forHistory(usual int64) int64 {
	if m.s.plan.logMemory == 0 {
		return usual
	}
	return usual / int64(1+m.sm.published.Index/50%4)
}

// simConfig is that of a member.
func (m *simMember) simConfig() Config {
	p := m.s.plan
	cfg := Config{
		FS: m.disk, DataDir: "/data",
		Heartbeat: 100 * time.Millisecond, Election: time.Second,
		Transport: m, Snapshots: m, Cautious: p.cautious && m.program == thisRelease,
		Roster: simRoster{m}, RequestTimeout: 7 * time.Second, tally: m.s.tally,
		IsFence:       func(data []byte) bool { return kindOf(data) == fenceCommand },
		SnapshotCount: p.snapshotCount, MaxSnapshots: 2, MaxWALs: 2,
		Logger:      m.s.trace.logger(m),
		segmentSize: p.segmentSize, keepEntries: p.keepEntries, keepPinned: p.keepPinned, logMemory: p.logMemory,
		largeAppend: p.largeAppend, lateLog: p.lateLog, ForHistory: m.forHistory,
		Bootstrap: func() (recovery.Bootstrap, error) {
			if m.wiped && m.s.repairs != nil {
				return recovery.Bootstrap{}, errEmptied
			}
			b := recovery.Bootstrap{MemberID: m.id, ClusterID: 9}
			for _, id := range m.boot {
				b.Members = append(b.Members, recovery.Member{ID: id, Context: contextOf(AddVoter, id)})
			}
			return b, nil
		},
		Barrier:        func(id uint64) []byte { return simCommand(id, 0) },
		CaughtUpBefore: func(id uint64) bool { return m.readiness.ever && m.sm.published.Levels[id] > 0 },
		Connecting:     func() bool { return m.s.plan.voting != nil && m.node.loop.liveness.timeoutsSince(0) < 2*leaderPatience },
		env:            m,
	}
	if m.sm.half != nil {
		cfg.Restored = func(index, last uint64) error { return m.sm.half.open(m, index, last) }
		cfg.DatabaseReaches = func() uint64 { return m.sm.half.At }
	}
	if p.voting != nil {
		cfg.Voting = func() voters.Policy { return *p.voting }
	}
	if m.program == thisRelease && !m.force && p.voting == nil {
		cfg.Opposes = m.opposes
	}
	if m.force {
		cfg.ForceNewCluster = func(id uint64) []byte { return contextOf(AddVoter, id) }
	}
	return cfg
}

type timerFunc func(time.Duration) bool

func (f timerFunc) Reset(d time.Duration) bool { return f(d) }

func (m *simMember) random() uint64                        { return m.s.rng.Uint64() }
func (*simMember) inline() bool                            { return true }
func (*simMember) askDisk(d *disk, r snapshotRecord) error { return d.record(r) }
func (*simMember) both(a, b func())                        { a(); b() }
func (*simMember) onPanic()                                {} // the simulation has its own

func (m *simMember) aside(_ *Node, work, then func()) {
	work()
	if then != nil {
		m.afterDisk(m.s.plan.disk(), func() { m.ask(then) })
	}
}

func (m *simMember) now() time.Time {
	return time.Unix(1e9, 0).Add(time.Duration(float64(m.s.now) * m.rate))
}

// after plans something that happens to this process, if it lives then, and when it is
// not stopped.
func (m *simMember) after(d time.Duration, do func()) {
	life := m.life
	m.s.after(d, func() {
		switch {
		case m.life != life:
		case m.paused:
			m.held = append(m.held, do)
		default:
			do()
		}
	})
}

func (m *simMember) start() {
	m.life++
	m.waking, m.ranOut, m.asks, m.writing, m.taking, m.applying = false, false, nil, nil, nil, false
	m.sm = &ledger{m: m, state: ledgerState{}}
	if m.s.plan.halves {
		m.sm.half = &ledgerHalf{}
	}
	m.founding = &founding{}
	m.callTheRoll()
	m.s.trace.add(m, "starts")
	var sm StateMachine = m.sm
	if m.program == thisRelease {
		sm = restrictingLedger{m.sm}
	}
	n, err := newNode(m.simConfig(), sm)
	if err != nil {
		m.s.trace.add(m, "does not start: %v", err)
		m.s.startFailed(m, err)
		return
	}
	if leader := m.s.leader(); leader != nil && !m.force && !m.left {
		m.s.check.checkFingerprints(m, leader, m)
	}
	m.node, m.introduced, m.disconnected = n, m.boot, map[uint64]bool{}
	n.loop.recall.done = m.program != thisRelease // older programs cannot recall
	if m.boot == nil && n.loop.replayTo == 0 {    // a joiner asks for the members
		m.introduced = slices.Concat(m.s.voters(), m.s.check.lastConf.GetLearners())
	}
	n.loop.failover.timer = timerFunc(m.hurry)
	n.loop.reads.pace.timer = timerFunc(m.paceReads)
	n.loop.groupCommit.timer = timerFunc(m.gather)
	n.loop.groupCommit.saturated = func(now time.Time) bool { return !m.s.plan.calm && now.Unix()%2 == 0 }
	m.clock = newClock(n.cfg.Heartbeat, n.cfg.Election, m, timerFunc(m.resetTimer))
	m.resetTimer(n.cfg.Heartbeat)
	m.told, m.acknowledged = false, offer{}
	m.s.check.starts(m)
	m.publish()
	n.loop.clock, n.loop.runner.shared = m.clock, m.s.plan.callers
	m.tell(func() {})
	m.settle()
	m.wake()
}

// resetTimer stands for that of the clock in loop.serve.
func (m *simMember) resetTimer(d time.Duration) bool {
	m.timers++
	mine := m.timers
	m.after(time.Duration(float64(d)/m.rate), func() {
		if mine == m.timers {
			m.ranOut = true
			m.wake()
		}
	})
	m.ranOut = false
	return true
}

// hurry stands for the campaign timer in loop.serve.
func (m *simMember) hurry(d time.Duration) bool {
	m.hurries++
	mine := m.hurries
	m.after(d, func() {
		if mine == m.hurries {
			m.ask(m.node.loop.failover.campaignEarly)
		}
	})
	return true
}

// paceReads stands for the question timer in loop.serve.
func (m *simMember) paceReads(d time.Duration) bool {
	m.after(d, func() { m.ask(m.node.loop.reads.pace.endGap) })
	return true
}

// gather stands for the batch timer in loop.serve.
func (m *simMember) gather(d time.Duration) bool {
	m.after(d, func() { m.ask(m.node.loop.groupCommit.end) })
	return true
}

// ask tells the loop something when it comes to it.
func (m *simMember) ask(do func()) {
	m.asks = append(m.asks, do)
	m.wake()
}

// wake has the loop look soon what there is to do.
func (m *simMember) wake() {
	if !m.waking && m.node != nil {
		m.waking = true
		m.after(m.s.plan.cpu(), func() {
			m.waking = false
			m.step()
			if len(m.cases()) > 0 {
				m.wake()
			}
		})
	}
}

// cases are those of the select in loop.serve that are ready. Where callers do not run the loop
// they have what a round finds, too.
func (m *simMember) cases() []func() {
	if m.node == nil {
		return nil
	}
	n, l := m.node, m.node.loop
	var ready []func()
	if len(n.wake) > 0 {
		ready = append(ready, func() { <-n.wake })
	}
	if m.ranOut {
		ready = append(ready, func() { m.ranOut = false; l.passTicks(m.clock.ranOut(l.follows())) })
	}
	if len(m.asks) > 0 {
		ready = append(ready, func() {
			do := m.asks[0]
			m.asks = m.asks[1:]
			do()
		})
	}
	if l.runner.shared {
		return ready
	}
	if len(n.inbox) > 0 && !l.compat.switching {
		ready = append(ready, func() { l.passTicks(m.clock.message()); l.receive(<-n.inbox) })
	}
	if len(n.disk.done) > 0 {
		ready = append(ready, func() { l.diskDone(<-n.disk.done) })
	}
	if len(n.apply.done) > 0 {
		ready = append(ready, func() { l.publishedTo(<-n.apply.done) })
	}
	return ready
}

// step has the loop do one of the things that are ready.
func (m *simMember) step() {
	ready := m.cases()
	if len(ready) == 0 || m.stopping() {
		return
	}
	m.tell(ready[m.s.plan.choose(len(ready))])
	m.settle()
}

func (m *simMember) stopping() bool {
	if m.node == nil {
		return true
	}
	select {
	case <-m.node.stop:
		return true
	default:
		return false
	}
}

// settle hands on what the loop gave to others, as their goroutines would, and looks at
// what is true now.
func (m *simMember) settle() {
	n := m.node
	if n == nil {
		return
	}
	m.s.check.member(m)
	m.s.steps.look(m)
	select {
	case w := <-n.disk.work:
		m.write(w)
	default:
	}
	select {
	case w := <-n.apply.work:
		m.after(m.s.plan.cpu()+m.slowApply, func() { m.apply(w) })
	default:
	}
	m.settleSnapshots()
	m.pollOperations()
	if m.stopping() {
		m.after(0, m.ended) // not within what is happening now
	}
}

// settleSnapshots is settle for the snapshot goroutine and what the applier hears of it.
func (m *simMember) settleSnapshots() {
	n := m.node
	select {
	case j := <-n.snaps.jobs:
		m.taking = &j
		m.afterDisk(m.s.plan.snapshotTime(), func() {
			m.taking = nil
			n.snaps.carryOut(j)
			m.settle()
		})
	default:
	}
	select {
	case <-n.snaps.tidyNow:
		m.after(m.s.plan.snapshotTime(), n.snaps.tidy)
	default:
	}
	if len(n.apply.image) > 0 && !m.applying && n.apply.mu.TryLock() {
		<-n.apply.image
		n.apply.nudged()
		n.apply.mu.Unlock()
		m.after(0, m.settle)
	}
}

// write is the disk goroutine: nothing is on the disk before its time.
func (m *simMember) write(w diskWork) {
	m.writing = &w
	m.finishWriteIn(time.Duration(float64(m.s.plan.disk()) * m.slow))
}

// finishWriteIn lets the write that is under way end after d at the latest.
func (m *simMember) finishWriteIn(d time.Duration) {
	begun, w := m.writing, *m.writing
	m.afterDisk(d, func() {
		if m.writing != begun {
			return
		}
		m.writing = nil
		ok := m.node.disk.take(w)
		if ok {
			m.s.check.stored(m, w)
		}
		m.s.trace.add(m, "wrote %s", describeWork(w))
		m.node.disk.done <- ok
		m.drive(diskSide)
		m.settle()
	})
}

// apply is the apply goroutine.
func (m *simMember) apply(w applyWork) {
	n := m.node
	m.applying = true
	p, ok := n.apply.carryOut(w)
	m.applying = false
	if !ok {
		m.settle()
		return
	}
	m.s.trace.add(m, "applied up to %d", p.index)
	m.settle()
	m.after(m.s.plan.cpu(), func() {
		n.apply.done <- p
		m.drive(anybody)
	})
}

// askLoop answers the applier. The loop goes on meanwhile.
func (m *simMember) askLoop(l *loop, q confRequest) error {
	m.meanwhile()
	if m.stopping() {
		return ErrStopped
	}
	m.s.check.member(m) // what it has done with the old voters
	m.tell(func() {
		l.applyConf(q)
		m.s.check.confApplied(m, q, l.conf)
		m.s.trace.add(m, "membership at %d: %s", q.index, describeConf(l.conf))
	})
	m.settle()
	m.meanwhile()
	m.askAfterChange()
	return nil
}

// meanwhile lets the loop do something while another goroutine is at work.
func (m *simMember) meanwhile() {
	for m.s.plan.choose(4) == 3 && len(m.cases()) > 0 {
		m.step()
	}
}

// Carries implements Transport.
func (m *simMember) Carries(to uint64) bool { return m.s.now < m.s.net.entriesDue[[2]uint64{m.id, to}] }

// Send implements Transport.
func (m *simMember) Send(ms []*raftpb.Message) {
	for _, msg := range ms {
		m.s.check.sends(m, msg)
		m.s.repairs.notePromises(m, msg)
		m.s.send(m, msg)
	}
}

func describeConf(c *raftpb.ConfState) string {
	voters, learners := slices.Sorted(slices.Values(c.GetVoters())), slices.Sorted(slices.Values(c.GetLearners()))
	return fmt.Sprintf("voters %v learners %v", voters, learners)
}

func describeWork(w diskWork) string {
	if w.install != nil {
		return fmt.Sprintf("snapshot %d", w.install.position().Index)
	}
	first, last := uint64(0), uint64(0)
	for _, msg := range w.messages {
		for _, e := range msg.GetEntries() {
			if first == 0 {
				first = e.GetIndex()
			}
			last = e.GetIndex()
		}
	}
	switch first {
	case 0:
		return "its state"
	case last:
		return fmt.Sprintf("entry %d", last)
	}
	return fmt.Sprintf("entries %d to %d", first, last)
}
