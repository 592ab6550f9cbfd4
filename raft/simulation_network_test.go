package raft

import (
	"maps"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"pando/internal/network/admission"
)

// simNetwork carries messages as bytes. Links keep their order, unless the plan says that they do not.
type simNetwork struct {
	cut    map[[2]uint64]bool          // from, to
	latest map[[2]uint64]time.Duration // when the last message of a link arrives
	lossy  bool
	drops  func(*raftpb.Message) bool // optional: chooses messages that are lost
	loads  map[[2]uint64]linkLoad

	entriesDue map[[2]uint64]time.Duration // when the last entries on a link arrive
}

func newSimNetwork() simNetwork {
	return simNetwork{
		cut: map[[2]uint64]bool{}, latest: map[[2]uint64]time.Duration{}, loads: map[[2]uint64]linkLoad{},
		entriesDue: map[[2]uint64]time.Duration{},
	}
}

// lost reports whether something between two members is lost now.
func (s *simulation) lost(from, to uint64) bool {
	m := s.member(to)
	return s.net.cut[[2]uint64{from, to}] || m == nil || m.node == nil
}

// send is Transport.Send.
func (s *simulation) send(m *simMember, msg *raftpb.Message) {
	if s.net.drops != nil && s.net.drops(msg) {
		return
	}
	data, err := proto.Marshal(msg)
	if err != nil {
		s.check.fail("a message cannot be encoded: %v", err)
		return
	}
	link := [2]uint64{m.id, msg.GetTo()}
	congested := s.countMessage(link)
	p, copies := packet{link, data, s.now, m.lastQuorum()}, 1
	// A stock proposal that came twice would be carried out twice: there TCP has to do.
	repeatable := msg.GetType() != raftpb.MsgProp || msg.GetTerm() > 0
	if to := s.member(link[1]); repeatable && to != nil {
		to.echoes[msg.GetType()] = p
	}
	if s.net.lossy && !(m.healed && s.member(link[1]).healed) {
		switch x := s.rng.Float64(); {
		case x < s.plan.loss:
			copies = 0
		case x < s.plan.loss+s.plan.duplication && repeatable && !congested:
			copies = 2
		}
	}
	if copies == 0 || s.lost(link[0], link[1]) {
		if s.plan.choose(4) == 0 {
			m.after(s.plan.delay(), func() { m.node.ReportUnreachable(link[1]); m.wake() })
		}
	}
	for range copies {
		at := s.now + s.plan.delay()
		if to := s.member(link[1]); to != nil {
			at += to.linkDelay
		}
		if congested {
			at += congestionDelay
		}
		if !s.plan.reorder {
			at = max(at, s.net.latest[link])
			s.net.latest[link] = at
		}
		if len(msg.GetEntries()) > 0 {
			s.net.entriesDue[link] = max(at, s.net.entriesDue[link])
		}
		s.after(at-s.now, func() { s.arrive(p) })
	}
}

// In a storm, messages cause each other without getting anywhere. A congested link is slow and
// duplicates nothing, so a short storm costs the simulation little. One that goes on is a fault.
const (
	congestedAbove  = 1000 // messages in a second; the busiest clients cause about 600
	congestionDelay = 20 * time.Millisecond
	maxStormSeconds = 5
)

// linkLoad counts the messages on a link.
type linkLoad struct {
	second   time.Duration // that of the last message
	messages int           // in that second
	storm    int           // for how many seconds before it the link was congested
}

// countMessage reports whether a link is congested for the rest of this second.
func (s *simulation) countMessage(link [2]uint64) (congested bool) {
	load, second := s.net.loads[link], s.now.Truncate(time.Second)
	switch {
	case second == load.second:
	case second == load.second+time.Second && load.messages > congestedAbove:
		load = linkLoad{second: second, storm: load.storm + 1}
	default:
		load = linkLoad{second: second}
	}
	load.messages++
	s.net.loads[link] = load
	if load.storm == maxStormSeconds {
		s.check.fail("a storm of messages from member %d to member %d does not end", link[0], link[1])
	}
	return load.messages > congestedAbove
}

// packet is a message on its way.
type packet struct {
	link      [2]uint64
	data      []byte
	sent      time.Duration
	confirmed time.Duration // see contact
}

// echo delivers once more the last message of each type that was sent to a member, however old.
func (s *simulation) echo(to *simMember) {
	for _, kind := range slices.Sorted(maps.Keys(to.echoes)) {
		p := to.echoes[kind]
		s.nextStep(s.plan.delay(), func() { s.arrive(p) })
	}
}

// arrive is the peer port of the receiver.
func (s *simulation) arrive(p packet) {
	link := p.link
	if s.lost(link[0], link[1]) {
		return
	}
	to := s.member(link[1])
	to.after(0, func() {
		from := s.member(link[0])
		if p.sent <= max(from.exchanged, to.exchanged, to.rolledBack) || !to.admits(from) { // a connection ends with its program
			return
		}
		msg := &raftpb.Message{}
		if err := proto.Unmarshal(p.data, msg); err != nil {
			s.check.fail("a message cannot be decoded: %v", err)
			return
		}
		to.hear(msg, p.sent, p.confirmed)
		to.deliver(msg)
	})
}

func (m *simMember) knows(id uint64) bool {
	return slices.Contains(m.sm.published.Members, id) || slices.Contains(m.introduced, id)
}

// admits is the transport's check of a sender.
func (m *simMember) admits(from *simMember) bool {
	verdict := admission.Judge(
		admission.Receiver{ID: m.id, Leaderless: m.node.loop.leader == 0},
		admission.Sender{ID: from.id, Known: m.knows(from.id), Removed: m.sm.removed(from.id)},
	)
	listed := from.sm.published.Members
	switch {
	case verdict == admission.Removed:
		m.s.tellRemoved(from.id, m.id)
	case verdict == admission.Greet && !m.s.lost(m.id, from.id) && admission.Continues(listed, from.id, m.id, m.sm.removed):
		m.s.trace.add(m, "admits the unknown member %d", from.id)
		m.s.tally["unknown sender"]++
		m.introduced = slices.Concat(m.introduced, []uint64{from.id})
	}
	return verdict == admission.Accept
}

// deliver is Node.Process, where the sender does not wait for room.
func (m *simMember) deliver(msg *raftpb.Message) {
	if m.program.isEtcd() && msg.GetType() == raftpb.MsgProp && msg.GetTerm() > 0 {
		return
	}
	if m.program != thisRelease && msg.GetType() == raftpb.MsgHeartbeatResp {
		msg.LogTerm = nil // it knows no question for the end of its log
	}
	m.meet(m.s.member(msg.GetFrom()))
	select {
	case m.node.inbox <- msg:
		delete(m.disconnected, msg.GetFrom())
		m.s.trace.message(m, msg)
		m.drive(anybody)
	default:
	}
}

// tellRemoved: the peer port refuses a member that was removed, which learns of it.
func (s *simulation) tellRemoved(id, by uint64) {
	m := s.member(id)
	s.after(s.plan.delay(), func() {
		if !s.lost(by, id) {
			m.after(0, func() { m.node.Expelled(); m.settle() })
		}
	})
}

// connectionsBroke: the others notice that a process has ended.
func (s *simulation) connectionsBroke(m *simMember) {
	for _, o := range s.members {
		if o != m && o.node != nil && !s.net.cut[[2]uint64{m.id, o.id}] {
			o.after(s.plan.delay(), func() { o.ask(func() { o.loseConnection(m.id) }) })
		}
	}
}

func (m *simMember) loseConnection(to uint64) {
	m.s.check.member(m) // what it has done before it knew
	m.node.loop.connectionLost(to)
	m.disconnected[to] = len(m.node.inbox) == 0 // else a last message may follow
}
