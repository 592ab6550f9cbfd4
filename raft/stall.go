package raft

import "time"

// stall notices that writes wait and none gets through, although there may be a leader and reads may
// work.
//
// Clients may give up before their writes get through, and a load balancer sends no more to a member
// that reports a stall. So a probe waits along with them: a command that changes nothing.
type stall struct {
	*view
	waiters *waiters

	waited   uint64 // for how many ticks
	answered uint64 // waiters.answered when a write last got through
	probe    *proposal
	probedAt uint64 // the value of waited
}

// lasts reports whether that has lasted for a request timeout.
func (s *stall) lasts() bool { return s.outlastsRequest(s.waited) }

func (s *stall) outlastsRequest(ticks uint64) bool {
	limit := s.cfg.RequestTimeout
	return limit > 0 && time.Duration(ticks)*s.cfg.Heartbeat >= limit
}

// noteProgress is called after each applied batch. On a follower only its own writes count: it may
// apply those of the others while its own do not reach the leader.
func (s *stall) noteProgress() {
	answered := s.waiters.answered.Load()
	if s.leading || answered != s.answered {
		s.dropProbe()
		s.waited, s.answered = 0, answered
	}
}

// watchWrites is called by each tick.
func (s *stall) watchWrites() {
	if s.probe != nil && s.outlastsRequest(s.waited-s.probedAt) {
		s.dropProbe() // it may be lost
	}
	logged := s.leading && s.appended > s.applied // those entries do as a probe
	if logged || s.waited > 0 || !s.waiters.none() {
		s.waited++
	}
	if s.probe == nil && !logged && s.outlastsRequest(4*s.waited) { // early enough to prevent a false alarm
		s.fired("write probe")
		s.probe, s.probedAt = s.node.proposeBarrier(), s.waited
	}
}

func (s *stall) dropProbe() {
	if s.probe != nil {
		s.node.abandon(s.probe)
		s.probe = nil
	}
}
