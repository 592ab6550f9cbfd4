package raft

import (
	"errors"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// operation is a request of a client whose outcome is open.
type operation struct {
	poll func() bool // whether it has ended
	lost func()      // the process that had it ended
}

// pollOperations looks which requests have got their answer.
func (m *simMember) pollOperations() {
	open := m.ops
	m.ops = nil // what an answer leads to may add to them
	var still []operation
	for _, o := range open {
		if !o.poll() {
			still = append(still, o)
		}
	}
	m.ops = append(still, m.ops...)
}

// client makes one request after the other, each at any member that runs.
func (s *simulation) client() {
	s.after(s.plan.think(), func() {
		switch m := s.anyRunning(); {
		case s.closing:
		case m == nil:
			s.client()
		case s.rng.IntN(3) == 0:
			s.read(m, s.client)
		default:
			s.submit(m, s.anyProposal(m), s.plan.patience(), func(bool) { s.client() })
		}
	})
}

// askAfterChange has a reader and a writer come right after a membership change, when the members
// disagree about who votes. The regular clients often wait for a member that has left by then.
func (m *simMember) askAfterChange() {
	if m.s.plan.clients == 0 || m.node.loop.replaying() {
		return
	}
	m.after(m.s.plan.about(2*time.Millisecond), func() {
		if !m.s.closing {
			m.s.read(m, func() {})
			m.s.write(m, time.Second, func(bool) {})
		}
	})
}

// anyProposal draws a write of the kinds that the plan has.
func (s *simulation) anyProposal(m *simMember) *proposal {
	s.lastID++
	p := &proposal{id: s.lastID, data: simCommand(s.lastID, 1+s.plan.padding())}
	switch n := s.rng.IntN(10); {
	case n == 0 && s.plan.fences:
		p.data[8] = fenceCommand
	case n >= 7 && s.plan.transactions && m.program == thisRelease:
		p.data[8] = transaction
	}
	if s.plan.fences && s.rng.IntN(2) == 0 {
		p.asOf = m.sm.at
		s.check.conditional[p.id] = p
	}
	return p
}

// write proposes a command; then is told whether it was answered with success in time.
func (s *simulation) write(m *simMember, patience time.Duration, then func(ok bool)) {
	s.lastID++
	s.propose(m, s.lastID, simCommand(s.lastID, s.plan.padding()), patience, then)
}

func (s *simulation) propose(m *simMember, id uint64, data []byte, patience time.Duration, then func(ok bool)) {
	s.submit(m, &proposal{id: id, data: data}, patience, then)
}

func (s *simulation) submit(m *simMember, p *proposal, patience time.Duration, then func(ok bool)) {
	id := p.id
	p.done = make(chan outcome, 1)
	s.trace.add(m, "is asked to write %d", id)
	if err := m.node.enqueue(p); err != nil {
		s.trace.add(m, "refuses %d: %v", id, err)
		if !errors.Is(err, ErrStopped) {
			s.check.forbid(id, "it was refused: "+err.Error())
		}
		then(false)
		return
	}
	m.wake()
	ended := false
	end := func(ok bool) {
		if ended {
			return
		}
		ended = true
		s.after(0, func() { then(ok) })
	}
	m.ops = append(m.ops, operation{
		lost: func() { end(false) },
		poll: func() bool {
			if ended {
				return true
			}
			select {
			case o := <-p.done:
				if o.err == nil {
					s.trace.add(m, "has written %d at %d", id, o.result)
					s.check.answered(m, id, o.result.(uint64))
				} else {
					s.trace.add(m, "answers %d: %v", id, o.err)
				}
				if errors.Is(o.err, ErrOvertaken) || errors.Is(o.err, errors.ErrUnsupported) {
					s.check.forbid(id, "it was refused: "+o.err.Error())
				}
				end(o.err == nil)
				return true
			default:
				return false
			}
		},
	})
	m.after(patience, func() {
		if ended {
			return
		}
		s.trace.add(m, "client does not wait any longer for %d", id)
		m.node.abandon(p)
		if p.stamp == 0 && !p.unknown {
			s.check.forbid(id, "its client gave up while it was queued")
		}
		end(false)
	})
}

// publish has a member publish what it is, at least once in each life, and until everybody knows:
// what an earlier life has published may come true later.
func (m *simMember) publish() {
	level := levelChecked
	if m.program.isEtcd() {
		level = 0
	}
	m.after(m.s.plan.about(50*time.Millisecond), func() {
		switch g := m.sm.published; {
		case m.told && (level == 0 || g.Levels[m.id] == level):
		case !slices.Contains(g.Members, m.id) || !isClosed(m.node.Ready()):
			m.publish()
		case m.program == etcd34 && !g.Moving:
			m.setMoving(true)
			m.after(time.Second, m.publish)
		default:
			m.s.lastID++
			life := m.life
			m.s.propose(m, m.s.lastID, simPublish(m.s.lastID, m.id, level), 5*time.Second, func(ok bool) {
				if m.life == life {
					m.told = ok
					m.publish()
				}
			})
		}
	})
}

// setMoving proposes to set or clear the flag of a live move from etcd 3.
func (m *simMember) setMoving(moving bool) {
	flag := byte(0)
	if moving {
		flag = 1
	}
	m.s.lastID++
	data := append(simCommand(m.s.lastID, 0), flagCommand, flag)
	m.s.propose(m, m.s.lastID, data, 5*time.Second, func(bool) {})
}

// read asks for a linearizable read: it must show everything that any member has shown before.
func (s *simulation) read(m *simMember, then func()) {
	c, floor, began := make(chan error, 1), s.check.visible, s.now
	m.lastQuorum() // the only voter is one by itself
	if err := m.node.reads.put(c); err != nil {
		then()
		return
	}
	m.node.nudge()
	m.wake()
	ended := false
	end := func() {
		if ended {
			return
		}
		ended = true
		s.after(0, then)
	}
	m.ops = append(m.ops, operation{
		lost: end,
		poll: func() bool {
			if ended {
				return true
			}
			select {
			case err := <-c:
				got := m.sm.published.Index
				if err == nil {
					s.trace.add(m, "shows a reader what is written up to %d", got)
					if got < floor {
						s.check.fail("a read at member %d shows command %d, and %d was known before it began", m.id, got, floor)
					}
					s.check.readAnswered(m, began)
				}
				end()
				return true
			default:
				return false
			}
		},
	})
	m.after(s.plan.patience(), end)
}

var kindNames = map[raftpb.ConfChangeType]string{AddVoter: "add", AddLearner: "add as a learner", UpdateMember: "update", RemoveMember: "remove"}

// change asks a member for a membership change, and whoever leads if that does not. then gets
// the outcome: an error of ErrStopped means that it is unknown.
func (s *simulation) change(m *simMember, kind raftpb.ConfChangeType, id uint64, then func(error)) {
	gone := make(chan struct{})
	ch := newChange(confChange(kind, id, contextOf(kind, id)), gone)
	ended := false
	end := func(err error) {
		if ended {
			return
		}
		ended = true
		s.after(0, func() { then(err) })
	}
	s.trace.add(m, "is asked to %s member %d", kindNames[kind], id)
	m.ask(func() { m.node.loop.membership.queueChange(ch) })
	m.ops = append(m.ops, operation{
		lost: func() { end(ErrStopped) },
		poll: func() bool {
			if ended {
				return true
			}
			select {
			case err := <-ch.done:
				if err == nil {
					s.trace.add(m, "did %s member %d", kindNames[kind], id)
				} else {
					s.trace.add(m, "did not %s member %d: %v", kindNames[kind], id, err)
				}
				s.changeAnswered(ch, err, end)
				return true
			default:
				return false
			}
		},
	})
	m.after(10*time.Second, func() {
		if !ended {
			s.trace.add(m, "client does not wait any longer for it to %s member %d", kindNames[kind], id)
			close(gone)
			end(ErrStopped)
		}
	})
}

func (s *simulation) changeAnswered(ch *change, err error, end func(error)) {
	if errors.Is(err, ErrStopped) || errors.Is(err, ErrInDoubt) {
		end(ErrStopped)
		return
	}
	s.check.changeEnded(ch, err)
	var other *NotLeaderError
	if errors.As(err, &other) {
		if m := s.member(other.Leader); m != nil && m.node != nil {
			s.change(m, ch.kind(), ch.member(), end)
			return
		}
	}
	end(err)
}

// tryWrite proposes a command of some kind, and returns a function that reports its success.
func (m *simMember) tryWrite(kind byte, patience time.Duration) (succeeded func() bool) {
	ok := false
	m.s.lastID++
	m.s.propose(m, m.s.lastID, append(simCommand(m.s.lastID, 0), kind), patience, func(done bool) { ok = done })
	return func() bool { return ok }
}
