package clock

import "time"

const (
	// tolerance is how far apart two clocks may be that count as agreeing.
	tolerance = time.Second
	// nudge is the largest correction that counts as drift, and needs no step.
	nudge = tolerance / 4
	// permitTime is how long a member may stamp TTLs without asking again.
	permitTime = 8 * time.Second
)

// instant is one look at both clocks of a machine. All times of day count from 1970.
type instant struct{ wall, mono time.Duration }

// base is what turns the monotonic clock into the wall clock.
func (i instant) base() time.Duration { return i.wall - i.mono }

// jumpedSince reports whether the clock was set, or the machine suspended, between two instants.
func (i instant) jumpedSince(before instant) bool { return (i.base() - before.base()).Abs() > nudge }

// trust is how well a member knows the agreed time.
type trust int

const (
	unknown trust = iota // it has only its wall clock
	doubted              // it may have been suspended since it learned the time
	sure
)

// version says which of two members has the newer time.
type version struct {
	Term  uint64 `json:"term"`  // of the leader that has passed it on
	Epoch uint64 `json:"epoch"` // changes with each step
}

func (v version) after(other version) bool {
	return v.Term > other.Term || v.Term == other.Term && v.Epoch > other.Epoch
}

// knowledge is what members pass on together with the time.
type knowledge struct {
	version
	Trust trust `json:"trust"`
}

// question asks for a reading. The leader sends its version, and a follower the rest.
type question struct {
	version
	Stamping bool `json:"stamping"` // a write with a TTL waits for the answer
}

// reading is what a member says of its time.
type reading struct {
	knowledge
	Wall   time.Duration `json:"wall"`
	Time   time.Duration `json:"time"`
	Leads  bool          `json:"leads"`  // this is the time to follow
	Permit bool          `json:"permit"` // equals Leads; a follower of 1.14.0 reads it
}

// answer is a reading that was taken between two times of the asker's monotonic clock.
type answer struct {
	reading
	sent, received time.Duration
}

// bounds returns the least and the greatest base that can give a time of the answer.
func (a answer) bounds(t time.Duration) (low, high time.Duration) {
	return t - a.received, t - a.sent
}

// state is what one member knows. The zero value is that of a start. Each change begins with observe.
type state struct {
	knowledge
	now    instant
	base   time.Duration // the agreed time less the monotonic clock
	byWall bool          // the agreed time is the wall clock, even if that jumps
	permit time.Duration // when it ends, by the monotonic clock
	leads  uint64        // the term for which this leader has settled the time, or 0
}

// at returns the agreed time, as far as it is known, and whether a TTL may be stamped with it.
func (s *state) at(now instant) (t time.Duration, mayStamp bool) {
	if s.byWall {
		return now.wall, true
	}
	return now.mono + s.base, now.mono < s.permit && !now.jumpedSince(s.now)
}

func (s *state) time() time.Duration { return s.now.mono + s.base }

// observe brings the state to the present.
func (s *state) observe(now instant) {
	if !s.byWall && now.jumpedSince(s.now) {
		s.Trust, s.permit, s.leads = min(s.Trust, doubted), 0, 0
	}
	if s.byWall || s.Trust == unknown {
		s.base = now.base()
	}
	s.now = now
}

func (s *state) read() reading {
	return reading{knowledge: s.knowledge, Wall: s.now.wall, Time: s.time()}
}

// reply answers a question. term is the one in which the member leads, or 0.
func (s *state) reply(q question, term uint64) reading {
	if q.after(s.version) && q.Epoch != s.Epoch {
		*s = state{version: q.version, now: s.now, base: s.now.base()}
	}
	r := s.read()
	r.Leads = term != 0 && s.leads == term
	r.Permit = r.Leads
	return r
}

// grant gives this member a permit.
func (s *state) grant() { s.permit = s.now.mono + permitTime }

// follow takes over the leader's time, and reports whether the answer had it.
func (s *state) follow(a answer) bool {
	if !a.Leads || s.after(a.version) {
		return false
	}
	s.adopt(a)
	s.leads, s.byWall = 0, false
	s.permit = a.sent + permitTime
	return true
}

// adopt keeps the member's time if the answer allows for it, so that a slow call spoils nothing.
func (s *state) adopt(a answer) {
	low, high := a.bounds(a.Time)
	if s.base < low || s.base > high {
		s.base = low + (high-low)/2
	}
	s.knowledge = a.knowledge
}

// useWall goes by the member's own clock. If it is sure of that, others follow it.
func (s *state) useWall(t trust) {
	s.byWall, s.base, s.Trust = true, s.now.base(), t
}
