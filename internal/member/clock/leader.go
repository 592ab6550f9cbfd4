package clock

import (
	"cmp"
	"slices"
	"time"
)

// survey is what a leader has found in one round.
type survey struct {
	term    uint64
	quorum  int
	answers []answer // of the voters, the leader's own first
	older   bool     // a voter knows no agreed time
	urgent  bool     // a guess is better than another round

	first time.Duration // the earliest stored expiration; 0 if there is none
}

// ownAnswer begins a survey.
func (s *state) ownAnswer() answer { return answer{s.read(), s.now.mono, s.now.mono} }

func (v survey) count(counts func(answer) bool) (n int) {
	for _, a := range v.answers {
		if counts(a) {
			n++
		}
	}
	return n
}

// towardsClocks moves a base for as far as a quorum of clocks is certainly on one side of it. If
// all voters have answered, that gives the median.
func (v survey) towardsClocks(base time.Duration) time.Duration {
	var lows, highs []time.Duration
	for _, a := range v.answers {
		low, high := a.bounds(a.Wall)
		lows, highs = append(lows, low), append(highs, high)
	}
	slices.Sort(lows)
	slices.Sort(highs)
	return min(max(base, lows[len(lows)-v.quorum]), highs[v.quorum-1])
}

// backs reports whether a quorum of clocks agrees with a base.
func (v survey) backs(base time.Duration) bool {
	return v.quorum <= v.count(func(a answer) bool {
		low, high := a.bounds(a.Wall)
		return low-tolerance <= base && base <= high+tolerance
	})
}

// best returns the answer whose time a new leader continues: the surest of the newest epoch. Of
// those it takes the latest, because a monotonic clock can stop unnoticed but not leap.
func (v survey) best() answer {
	best := v.answers[0]
	for _, a := range v.answers {
		if a.after(best.version) {
			best = a
		}
	}
	for _, a := range v.answers {
		later := a.Time-a.received > best.Time-best.received
		if a.Epoch == best.Epoch && (a.Trust > best.Trust || a.Trust == best.Trust && later) {
			best = a
		}
	}
	return best
}

// suffices reports whether a new leader can do without the remaining answers.
func (v survey) suffices() bool {
	if len(v.answers) < v.quorum {
		return false
	}
	own, _ := v.answers[0].bounds(v.answers[0].Wall)
	return v.best().Trust == sure || v.backs(v.towardsClocks(own))
}

// guess picks one of several clocks that disagree: the nearest to the stored TTLs, or the leader's.
func (v survey) guess() time.Duration {
	picked := v.answers[0]
	if v.first != 0 {
		picked = slices.MinFunc(v.answers, func(a, b answer) int {
			return cmp.Compare((a.Wall - v.first).Abs(), (b.Wall - v.first).Abs())
		})
	}
	return v.towardsClocks(picked.Wall - picked.received)
}

// lead acts on a survey, and reports whether the time is settled. If not, another has to follow.
func (s *state) lead(v survey) bool {
	switch {
	case s.Term > v.term:
		return false
	case v.older || v.quorum == 1:
		s.useWall(sure)
		s.Term, s.leads = v.term, v.term
	case len(v.answers) < v.quorum:
	case s.leads == v.term && !s.byWall:
		s.steer(v)
	default:
		s.takeOver(v)
	}
	if s.leads == v.term {
		s.grant()
	}
	return s.leads == v.term
}

// takeOver continues the voters' time, or begins one.
func (s *state) takeOver(v survey) {
	best, clocks := v.best(), v.towardsClocks(s.now.base())
	switch {
	case best.Trust == sure || (best.Trust == doubted && !v.backs(clocks)):
		s.adopt(best)
		s.Term, s.Trust, s.byWall = v.term, sure, false
		if v.count(func(a answer) bool { return a.Epoch == s.Epoch }) >= v.quorum {
			s.leads = v.term
		}
	case v.backs(clocks):
		s.step(v, clocks)
	case v.urgent:
		s.step(v, v.guess())
	}
}

// steer keeps the time with the clocks of a quorum. It follows their drift, and steps if they agree
// on another time. A time that stayed wrong would change all TTLs at the next restart of the cluster.
func (s *state) steer(v survey) {
	clocks := v.towardsClocks(s.base)
	switch {
	case (clocks - s.base).Abs() <= nudge:
		s.base = clocks
	case v.backs(clocks):
		s.step(v, clocks)
	}
}

// step begins an epoch. The next survey tells the voters, and settles it.
func (s *state) step(v survey, base time.Duration) {
	next := version{v.term, max(s.Epoch+1, v.term<<20)} // no other leader has used it
	*s = state{knowledge: knowledge{next, sure}, now: s.now, base: base}
}

// insist goes on with the time that the member has. It is for a member whose calls fail although
// the log works. term is the one in which it leads, or 0.
func (s *state) insist(term uint64) {
	if term != 0 {
		s.Term, s.leads, s.Trust = term, term, sure
	}
	s.grant()
}
