package raft

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// rollbacks aims at the withheld vote. A rollback does harm only while other members lag, so a minority
// gets no appends. The faults strike around elections. After a rollback, every member runs and can
// be reached, so the longest log has to be elected in time.
type rollbacks struct {
	*repairs
	starved  []uint64 // the members that get no appends
	ambush   *ambush  // nil unless a fault waits for its moment
	promised promises // by the last member that was rolled back
}

// ambush strikes the next member that sends a certain kind of message.
type ambush struct {
	kind   raftpb.MessageType
	strike func(*simMember)
}

// ambushed are the messages that a member sends when it has started, campaigns, votes, has won, or
// has stored a write.
var ambushed = []raftpb.MessageType{
	raftpb.MsgHeartbeatResp, raftpb.MsgPreVote, raftpb.MsgVote, raftpb.MsgVoteResp, raftpb.MsgApp, raftpb.MsgAppResp,
}

func newRollbackSimulation(rng *rand.Rand, p simPlan) *simulation {
	p.members, p.clients, p.cautious = []int{3, 3, 3, 5}[rng.IntN(4)], 0, true
	p.halves, p.stalls, p.latency, p.loss = false, false, p.latency/4, 0
	p.warmUp, p.duration, p.pace = time.Second, 6*time.Second, 200*time.Millisecond
	s := newSimulation(rng, p)
	s.repairs = newRepairs(s)
	r := &rollbacks{repairs: s.repairs}
	s.plan.faults, s.net.drops = []fault{r.step}, r.drops
	return s
}

// step makes a write, and causes the next fault. Regular clients would make a seed several times as dear.
func (r *rollbacks) step(s *simulation) {
	if m := s.anyRunning(); m != nil {
		s.write(m, time.Second, func(bool) {})
	}
	switch {
	case s.now < r.quiet:
	case r.starved == nil:
		r.starve()
	case r.ambush == nil || s.leader() != nil:
		r.provoke()
	}
}

// starve takes an image of each disk of a whole cluster, and then leaves the writes to a bare quorum.
func (r *rollbacks) starve() {
	s := r.s
	leader, others := s.leader(), s.current()
	if leader == nil || len(s.voters()) < s.plan.members {
		return
	}
	if slices.ContainsFunc(others, func(m *simMember) bool { return m.node == nil || m.node.Level() == 0 }) {
		return
	}
	for _, m := range others {
		r.copies[m.id] = copyOf(m.disk)
	}
	others = slices.DeleteFunc(others, func(m *simMember) bool { return m == leader })
	for _, i := range s.rng.Perm(len(others))[:len(others)/2] {
		r.starved = append(r.starved, others[i].id)
	}
	s.trace.add(nil, "%v get no appends", r.starved)
}

// provoke causes an election, and lays an ambush in it.
func (r *rollbacks) provoke() {
	s := r.s
	r.ambush = &ambush{ambushed[s.rng.IntN(len(ambushed))], r.rollBack}
	if s.rng.IntN(4) == 0 {
		r.ambush.strike = r.restart
	}
	if s.rng.IntN(3) == 0 {
		handOver(s)
	} else {
		r.restartSome()
	}
}

// drops is simNetwork.drops. It also springs the ambush.
func (r *rollbacks) drops(msg *raftpb.Message) bool {
	s, a := r.s, r.ambush
	if a != nil && a.kind == msg.GetType() && !slices.Contains(r.starved, msg.GetFrom()) {
		r.ambush = nil
		s.nextStep(s.plan.delay(), func() {
			if m := s.member(msg.GetFrom()); m.node != nil && r.starved != nil {
				a.strike(m)
			}
		})
	}
	return !s.closing && msg.GetType() == raftpb.MsgApp && slices.Contains(r.starved, msg.GetTo())
}

// shortestRestart keeps two processes of a member from using the same request IDs, which begin with the
// millisecond of the start.
const shortestRestart = 2 * time.Millisecond

func (r *rollbacks) restart(m *simMember) {
	m.crash(true)
	r.s.after(shortestRestart+r.s.plan.delay(), m.startAgain)
}

// restartSome restarts most members. A leader that kept running would expose a rollback at once.
func (r *rollbacks) restartSome() {
	for _, m := range r.s.current() {
		if m.node != nil && r.s.rng.IntN(4) > 0 {
			r.restart(m)
		}
	}
}

// rollBack starts a member on its image, and ends all other faults.
func (r *rollbacks) rollBack(m *simMember) {
	r.starved, r.ambush, r.quiet = nil, nil, math.MaxInt64
	r.promised = r.promisesOf(m)
	m.crash(true)
	r.restartSome()
	r.s.trace.add(m, "is rolled back")
	r.install(m, r.copies[m.id])
	m.rolledBack = r.s.now
	r.s.after(shortestRestart, func() {
		m.startAgain()
		if m.node != nil {
			r.awaitRecovery(m, m.node.loop.logChecks.rollbackCheck)
		}
	})
}

// awaitRecovery lets the faults resume once a rolled-back member has caught up or exited. The member's
// protection must not run out before that.
func (r *rollbacks) awaitRecovery(m *simMember, protection *rollbackCheck) {
	switch {
	case m.node == nil, protection == nil:
		r.quiet = r.s.now
	case protection.ticks > longerPatience*m.node.loop.liveness.timeout:
		r.endProtection(m)
	default:
		protection = m.node.loop.logChecks.rollbackCheck
		r.s.after(50*time.Millisecond, func() { r.awaitRecovery(m, protection) })
	}
}

// endProtection fails the run, unless a member campaigns without pre-vote. Such a member can hold up
// any election, so a loss then has the usual excuse.
func (r *rollbacks) endProtection(m *simMember) {
	disrupts := func(other *simMember) bool { return other.node != nil && !other.node.loop.compat.preVote() }
	if !slices.ContainsFunc(r.s.members, disrupts) {
		r.s.check.fail("member %d has waited in vain for the election of the longest log", m.id)
	}
	r.forgotten[m.id] = r.promised
}
