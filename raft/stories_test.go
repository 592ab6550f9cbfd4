package raft

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/cryptotest"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"pando/test/harness/need"
)

// Fixed stories: each is a fault that has forked a log or stopped a healthy majority, or the ordinary
// event that looks like it. The simulation checks its invariants all along.

// play runs a script several times, with different election timers. m[0] leads at its beginning.
// Afterwards everything is healed, and all members have to agree.
func play(t *testing.T, members int, script func(s *simulation, m []*simMember)) {
	need.NoRaceDetector(t)
	for seed := uint64(1); seed <= 5 && !t.Failed(); seed++ {
		cryptotest.SetGlobalRandom(t, seed)
		rng := rand.New(rand.NewPCG(seed, 0))
		s := newSimulation(rng, calm(rng, members))
		s.guarded(t, func() {
			for _, m := range s.members {
				m.start()
			}
			s.comeToRest("at first")
			s.pass(2 * time.Second)
			first := s.leader().id - 1
			script(s, slices.Concat(s.members[first:], s.members[:first]))
			s.net.drops = nil
			s.heal()
			s.comeToRest("after the story")
			s.check.end()
		})
	}
}

// within demands that something becomes true.
func (s *simulation) within(d time.Duration, what string, is func() bool) {
	if !s.until(d, is) {
		s.check.fail("not within %v: %s\n%s", d, what, s.describeMembers())
	}
}

// never demands that something stays false.
func (s *simulation) never(d time.Duration, what string, is func() bool) {
	if s.until(d, is) {
		s.check.fail("%s\n%s", what, s.describeMembers())
	}
}

func (m *simMember) leads() bool   { return m.node != nil && m.node.loop.leading }
func (m *simMember) follows() bool { return m.node.loop.follows() }
func (m *simMember) stalled() bool { return m.node.Status().Stalled }
func (m *simMember) flows() bool   { return !m.stalled() }

func (m *simMember) writesWithin(d time.Duration) { m.s.within(d, "a write", m.tryWrite(0, d)) }

func (s *simulation) mustChange(kind raftpb.ConfChangeType, id uint64) {
	done := false
	s.change(s.leader(), kind, id, func(err error) { done = err == nil })
	s.within(5*time.Second, "a membership change", func() bool { return done })
}

// addVoter adds a learner, and waits for its promotion.
func (s *simulation) addVoter() *simMember {
	m := s.newMember(nil)
	s.mustChange(AddLearner, m.id)
	m.start()
	s.within(5*time.Second, "a promotion", func() bool { return slices.Contains(m.node.Voters(), m.id) })
	return m
}

// A winner whose term is not on its disk could win the same term again after a power cut.
func TestHungMemberIsNotElected(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		m[1].hang()
		m[0].ask(func() { m[0].node.loop.handover.transferTo(m[1].id) })
		s.never(10*time.Second, "the hung member leads", m[1].leads)
		m[2].writesWithin(time.Second)
	})
}

func TestMemberWithASlowDiskIsElected(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		m[2].crash(false)
		m[0].writesWithin(time.Second)
		m[0].crash(false)
		s.pass(time.Second)
		m[1].slow = 1200 // a sync outlasts every election timer
		m[2].start()
		s.within(10*time.Second, "the member with the longest log leads", m[1].leads)
	})
}

func TestHungLeaderHandsOver(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		m[0].hang()
		m[1].writesWithin(time.Second)
		s.within(4*time.Second, "another member leads", m[0].follows)
		s.never(20*time.Second, "the hung member leads again", m[0].leads)
		m[1].writesWithin(time.Second)
	})
}

// The write that hangs has only a commit index, so no voter is ahead of the leader's disk.
func TestIdleHungLeaderHandsOver(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		m[0].writesWithin(time.Second)
		m[0].hang()
		s.within(8*time.Second, "another member leads", m[0].follows)
	})
}

func TestHungLeaderFallsSilentIfNobodyTakesOver(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		s.net.drops = func(msg *raftpb.Message) bool { return msg.GetType() == raftpb.MsgTimeoutNow }
		m[0].hang()
		m[1].writesWithin(time.Second)
		s.within(10*time.Second, "another member leads", m[0].follows)
	})
}

func TestDeafLeaderIsReplacedWithoutPreVote(t *testing.T) {
	for _, deaf := range []bool{true, false} { // or its followers were only away for a while
		play(t, 3, func(s *simulation, m []*simMember) {
			m[2].exchange(etcd23)
			m[2].start()
			s.pass(10 * time.Second)
			leader := s.leader()
			s.net.drops = func(msg *raftpb.Message) bool { return !deaf || msg.GetTo() == leader.id }
			s.pass(5 * time.Second)
			if !deaf {
				s.net.drops = nil
			}
			s.pass(5 * time.Second)
			s.member(leader.id%3 + 1).writesWithin(time.Second)
		})
	}
}

func TestLeaderStaysIfNoDiskIsBetter(t *testing.T) {
	need.Long(t)
	for name, c := range map[string]struct {
		members int
		spoil   func(*simMember)
	}{
		"all slow":      {3, func(m *simMember) { m.slow = 2000 + 50*float64(m.id) }},
		"all hung":      {3, (*simMember).hang},
		"single server": {1, (*simMember).hang},
		"short hang": {3, func(m *simMember) {
			m.hung = m.leads()
			m.s.after(2500*time.Millisecond, m.releaseDisk)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, c.members, func(s *simulation, m []*simMember) {
				for _, member := range m {
					c.spoil(member)
				}
				for i := range 120 {
					m[i%len(m)].tryWrite(0, 7*time.Second)
					s.never(time.Second, "the lead moves", func() bool { return !m[0].leads() })
				}
			})
		})
	}
}

// The sound member has missed two additions, so it takes two of five for a majority.
func TestTwoOfFiveElectNobody(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		m[2].stop()
		fourth, fifth := s.addVoter(), s.addVoter()
		m[1].quarantine()
		s.pass(time.Second)
		m[1].stop()
		m[0].writesWithin(time.Second)
		for _, dead := range []*simMember{m[0], fourth, fifth} {
			dead.crash(false)
		}
		m[1].start()
		m[2].start()
		s.never(30*time.Second, "a minority has a leader", func() bool { return s.leader() != nil })
	})
}

// A former leader's requests for votes are no sign that it leads.
func TestQuarantinedMemberForgetsAFormerLeader(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		m[1].quarantine()
		m[2].crash(false)
		m[1].pause()
		s.within(5*time.Second, "the leader steps down", func() bool { return !m[0].leads() })
		m[1].resume()
		for i := range 20 {
			s.after(time.Duration(i)*100*time.Millisecond, func() {
				m[0].ask(func() { _ = m[0].node.loop.rn.Campaign() })
			})
		}
		m[0].writesWithin(2 * time.Second)
	})
}

func TestQuarantinedMemberLeadsOnlyToHandOver(t *testing.T) {
	// Each case leaves a sound voter down and behind, and returns it.
	for name, fallBehind := range map[string]func(s *simulation, m []*simMember) *simMember{
		"older release": func(_ *simulation, m []*simMember) *simMember {
			m[2].exchange(olderRelease)
			return m[2]
		},
		"etcd 2.3": func(s *simulation, m []*simMember) *simMember {
			m[2].exchange(etcd23)
			m[2].start()
			s.pass(10 * time.Second)
			m[2].stop()
			s.pass(5 * time.Second)
			return m[2]
		},
		"level not published": func(s *simulation, m []*simMember) *simMember {
			s.mustChange(RemoveMember, m[2].id)
			late := s.newMember(nil)
			s.mustChange(AddVoter, late.id)
			s.pass(5 * time.Second)
			return late
		},
		"missed its promotion": func(s *simulation, m []*simMember) *simMember {
			s.mustChange(RemoveMember, m[2].id)
			late := s.newMember(nil)
			s.mustChange(AddLearner, late.id)
			late.start()
			s.within(5*time.Second, "a promotion", func() bool { return m[0].node.loop.membership.current != nil })
			late.crash(false)
			return late
		},
		"entries before the snapshot": func(s *simulation, m []*simMember) *simMember {
			m[2].stop()
			m[0].writesWithin(time.Second)
			m[1].writesWithin(time.Second)
			m[1].exchange(thisRelease)
			m[1].start()
			return m[2]
		},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, 3, func(s *simulation, m []*simMember) {
				sound := fallBehind(s, m)
				m[1].writesWithin(5 * time.Second)
				m[1].quarantine()
				m[0].crash(false)
				sound.start()
				s.within(15*time.Second, "the sound member leads", sound.leads)
				sound.writesWithin(time.Second)
			})
		})
	}
}

func TestQuarantinedMemberLeavesAnOrdinaryElectionToTheOthers(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		m[1].quarantine()
		m[0].pause()
		s.never(10*time.Second, "the quarantined member leads", m[1].leads)
		m[2].writesWithin(time.Second)
	})
}

// otherwiseBarred is the roster of a member that is barred for another reason than a quarantine.
type otherwiseBarred struct{ simRoster }

func (otherwiseBarred) Quarantined() bool { return false }

func TestBarredMemberNeverCampaigns(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		m[1].quarantine()
		m[1].node.cfg.Roster = otherwiseBarred{simRoster{m[1]}}
		m[2].stop()
		m[0].writesWithin(time.Second)
		m[0].crash(false)
		m[2].start()
		s.never(30*time.Second, "the barred member leads", m[1].leads)
	})
}

func TestReturningMemberVotesForOneThatItDoesNotKnow(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		m[1].stop()
		newcomer := s.addVoter()
		s.mustChange(RemoveMember, m[2].id)
		s.pass(3 * time.Second)
		m[0].crash(false)
		m[1].start()
		newcomer.writesWithin(7 * time.Second)
	})
}

func TestRolledBackLeaderDoesNotWinItsTermAgain(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		image := copyOf(m[1].disk)
		m[0].ask(func() { m[0].node.loop.handover.transferTo(m[1].id) })
		s.within(time.Second, "a handover", m[1].leads)
		crashAll(s)
		(&repairs{s: s}).install(m[1], image)
		s.plan.cautious, m[1].rate = true, 3 // it campaigns first
		s.within(10*time.Second, "an election", func() bool { return s.leader() != nil })
		m[1].rate = 1
		m[1].crash(false)
	})
}

// Without pre-vote, each campaign of a shorter log restarts the timer of the only member that may win.
func TestShorterLogsLeaveTheElectionToTheLongest(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		s.mustChange(AddVoter, s.newMember(nil).id) // it never starts, so pre-vote is off
		s.pass(10 * time.Second)
		longest := s.leader()
		s.isolate([]uint64{longest.id})
		longest.tryWrite(0, time.Second)
		s.pass(100 * time.Millisecond)
		s.plan.cautious = true
		for _, member := range m {
			member.crash(false)
			member.rate = 1.2
			if member == longest {
				member.rate = 0.6
			}
			member.start()
		}
		clear(s.net.cut)
		term := longest.node.loop.term
		s.never(4*time.Second, "a shorter log campaigns", func() bool {
			return slices.ContainsFunc(m, func(other *simMember) bool {
				ballot := other.node.loop.toDisk.ballot
				return other != longest && ballot.term > term && ballot.vote == other.id
			})
		})
		longest.rate = 1.2
		longest.writesWithin(time.Minute)
	})
}

// The only holder of a write may have joined after the image that a member was rolled back to.
func TestCautiousMemberHeedsACandidateThatItDoesNotList(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		checks := &m[1].node.loop.logChecks
		end := checks.storage.end()
		checks.rollbackCheck = &rollbackCheck{ends: map[uint64]logEnd{m[0].id: end, m[2].id: end}, candidates: map[uint64]logEnd{}}
		ask := func(from, index uint64) (withheld bool) {
			request := voteRequest(from, m[1].id, end.term+1)
			request.LogTerm, request.Index = &end.term, &index
			checks.hear(request)
			return checks.withholdsVote(request)
		}
		got := []bool{ask(m[2].id, end.index), ask(9, end.index+1), ask(m[2].id, end.index)}
		if !slices.Equal(got, []bool{false, false, true}) {
			s.check.fail("the votes withheld from a voter, a longer log, and the voter again: %v", got)
		}
	})
}

func TestCautiousMemberIsNotTakenForAnOlderProgram(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		s.net.drops = func(msg *raftpb.Message) bool {
			if tellsLogEnd(msg) && msg.GetRejectHint() == 0 {
				s.check.fail("member %d tells the end of its log without an advert", msg.GetFrom())
			}
			return false
		}
		s.plan.cautious = true
		crashAll(s)
		s.pass(5 * time.Second)
		s.within(time.Second, "a transaction", m[0].tryWrite(transaction, time.Second))
	})
}

func TestTransactionDoesNotStallADowngrade(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		m[2].crash(false)
		m[1].exchange(olderRelease)
		s.pass(10 * time.Millisecond)
		succeeded := m[0].tryWrite(transaction, 7*time.Second)
		s.pass(200 * time.Millisecond)
		m[1].start()
		m[0].writesWithin(5 * time.Second)
		s.never(8*time.Second, "the transaction is carried out", succeeded)
	})
}

func TestOlderQuorumReplacesATransaction(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		m[1].exchange(olderRelease)
		m[2].exchange(olderRelease)
		m[0].tryWrite(transaction, time.Second) // before the leader has noticed
		m[1].start()
		s.pass(5 * time.Second)
		m[2].start()
		m[1].writesWithin(7 * time.Second)
	})
}

func TestTransactionOutlastsAConnectionReset(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		m[0].node.ReportUnreachable(m[1].id)
		m[0].node.ReportUnreachable(m[2].id)
		s.within(200*time.Millisecond, "the transaction", m[0].tryWrite(transaction, time.Second))
	})
}

func TestLeaderThatCannotCommitReportsAStall(t *testing.T) {
	play(t, 5, func(s *simulation, m []*simMember) {
		s.isolate([]uint64{m[3].id, m[4].id})
		m[2].hang()
		m[1].tryWrite(0, time.Second)
		s.never(5*time.Second, "the stall is reported early", m[0].stalled)
		s.within(5*time.Second, "the leader reports a stall", m[0].stalled)
		s.never(time.Minute, "the report ends", m[0].flows)
		m[2].releaseDisk()
		s.within(time.Second, "the report ends", func() bool { return m[0].flows() && m[1].flows() })
	})
}

func TestFollowerWhoseWritesAreLostReportsAStall(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		s.net.drops = func(msg *raftpb.Message) bool { return msg.GetType() == raftpb.MsgProp }
		m[1].tryWrite(0, time.Second)
		s.within(10*time.Second, "the follower reports a stall", m[1].stalled)
		m[0].writesWithin(time.Second)
		s.never(time.Minute, "the wrong member reports it", func() bool { return m[1].flows() || m[0].stalled() })
		s.net.drops = nil
		s.within(time.Second, "the report ends", m[1].flows)
	})
}

func TestImpatientClientIsNoStall(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		s.plan.diskTime = time.Second
		for range 30 {
			m[1].tryWrite(0, 500*time.Millisecond)
			s.never(300*time.Millisecond, "a stall is reported", m[1].stalled)
		}
		s.never(time.Minute, "a stall is reported", m[1].stalled)
	})
}

func TestFailedSnapshotsBackOff(t *testing.T) {
	need.Long(t)
	for name, c := range map[string]struct {
		then func(m []*simMember)
		soon time.Duration
	}{
		"there is room":       {func([]*simMember) {}, 40 * time.Second},
		"the member restarts": {func(m []*simMember) { m[2].stop(); m[2].start() }, 2 * time.Second},
		"the quorum needs it": {func(m []*simMember) { m[1].stop(); m[0].tryWrite(0, time.Second) }, 6 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, 3, func(s *simulation, m []*simMember) {
				m[2].stop()
				for range 30 {
					m[0].writesWithin(time.Second)
				}
				s.pass(5 * time.Second)
				clear(s.tally)
				m[2].start()
				m[2].setFull(true)
				sevenFailures := func() bool { return s.tally["snapshot pause"] == 7 }
				s.never(45*time.Second, "snapshots are sent too often", sevenFailures)
				s.within(45*time.Second, "the seventh snapshot", sevenFailures)
				m[2].setFull(false)
				c.then(m)
				s.within(c.soon, "the member catches up", func() bool { return m[2].sm.at == m[0].sm.at })
			})
		})
	}
}

// etcd 2.3 with --force-new-cluster may remove the only voter before it adds another.
func TestLastVoterIsRemovedAfterTheNextIsAdded(t *testing.T) {
	s := keptCluster(t, 1, 0)
	logUnchecked := func(kind raftpb.ConfChangeType, id uint64) {
		m, c := s.member(1), newChange(confChange(kind, id, contextOf(kind, id)), nil)
		m.ask(func() { m.node.loop.membership.proposeChange(c) })
		s.pass(100 * time.Millisecond)
	}
	s.guarded(t, func() {
		logUnchecked(RemoveMember, 1)
		s.expectVoters(1)
		logUnchecked(AddVoter, s.newMember(nil).id)
		s.expectVoters(2)
	})
}

// A new cluster reads through the log until its members have published their levels, and they
// publish only after their first read. Here every commit takes longer than a barrier is waited for.
func TestSlowNewClusterBecomesReady(t *testing.T) {
	s, _, _ := calmCluster(t, func(p *simPlan) { p.diskTime = 600 * time.Millisecond })
	s.guarded(t, func() { s.comeToRest("with slow disks") })
}

// The flag of a move gives every member the level MaybeEtcd3, also a Pando that leads. That leader
// has taken the batches which are under way, so a follower must not send their writes anew.
func TestFlagOfAMoveRepeatsNoWrite(t *testing.T) {
	play(t, 3, func(s *simulation, m []*simMember) {
		s.plan.diskTime = 60 * time.Millisecond
		written := 0
		for i := range 50 {
			s.after(time.Duration(i)*20*time.Millisecond, func() {
				s.write(m[1], 7*time.Second, func(ok bool) {
					if ok {
						written++
					}
				})
			})
		}
		s.pass(500 * time.Millisecond)
		m[0].setMoving(true)
		s.within(5*time.Second, "all writes succeed", func() bool { return written == 50 })
	})
}

// The leader becomes the only member before it has applied a write that the removed replica has
// acknowledged to its client.
func TestReadAfterTheLastRemoval(t *testing.T) {
	s := keptCluster(t, 3, 1)
	s.guarded(t, func() {
		s.pass(4 * time.Second)
		leader, replica := s.member(1), s.member(2)
		leader.slowApply = 300 * time.Millisecond
		s.change(leader, RemoveMember, replica.id, func(error) {})
		s.pass(20 * time.Millisecond)
		s.within(time.Second, "a write at the replica", replica.tryWrite(0, time.Second))
		for range 100 {
			s.read(leader, func() {})
			s.pass(10 * time.Millisecond)
		}
		s.within(time.Second, "reads without a question", leader.node.Current)
	})
}
