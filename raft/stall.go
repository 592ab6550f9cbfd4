package raft

import "time"

// stall notices that writes wait and none gets through, although there may be a leader and reads may
// work. The loop owns it.
//
// Clients may give up before their writes get through, and a load balancer sends no more to a member
// that reports a stall. So a probe waits along with them: a command that changes nothing.
type stall struct {
	waited   uint64 // for how many ticks
	answered uint64 // waiters.answered when a write last got through
	probe    *proposal
	probedAt uint64 // the value of waited
}

// stalled reports whether that has lasted for a request timeout.
func (l *loop) stalled() bool { return l.outlastsRequest(l.stall.waited) }

func (l *loop) outlastsRequest(ticks uint64) bool {
	limit := l.n.cfg.RequestTimeout
	return limit > 0 && time.Duration(ticks)*l.n.cfg.Heartbeat >= limit
}

// noteProgress is called after each applied batch. On a follower only its own writes count: it may
// apply those of the others while its own do not reach the leader.
func (l *loop) noteProgress() {
	answered := l.n.waiters.answered.Load()
	if l.leading || answered != l.stall.answered {
		l.dropProbe()
		l.stall.waited, l.stall.answered = 0, answered
	}
}

// watchWrites is called by each tick.
func (l *loop) watchWrites() {
	s := &l.stall
	if s.probe != nil && l.outlastsRequest(s.waited-s.probedAt) {
		l.dropProbe() // it may be lost
	}
	logged := l.leading && l.fences.logEnd > l.applied // those entries do as a probe
	if logged || s.waited > 0 || !l.n.waiters.none() {
		s.waited++
	}
	if s.probe == nil && !logged && l.outlastsRequest(4*s.waited) { // early enough to prevent a false alarm
		l.fired("write probe")
		s.probe, s.probedAt = l.n.proposeBarrier(), s.waited
	}
}

func (l *loop) dropProbe() {
	if l.stall.probe != nil {
		l.n.abandon(l.stall.probe)
		l.stall.probe = nil
	}
}
