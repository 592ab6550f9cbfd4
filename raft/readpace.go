package raft

import "time"

const (
	// distantRoundTrip is the shortest round trip at which questions overlap. Between nearer members, a
	// read loses little by waiting for the previous question, and larger batches save CPU time.
	distantRoundTrip = 4 * time.Millisecond
	// questionsPerTrip and minQuestionGap set the time between overlapping questions. So the number of
	// messages does not grow with the number of readers.
	questionsPerTrip = 32
	minQuestionGap   = time.Millisecond
	// maxUnanswered stops the overlap when no answers come, because the library keeps every question.
	maxUnanswered = 2 * questionsPerTrip
	// roundTripLifetime is how long the shortest round trip counts. The quorum moves further away
	// when a near member fails.
	roundTripLifetime = time.Second
)

// readPace decides when a question may leave although the previous question has no answer yet. It
// judges by the shortest recent round trip, because load lengthens the other round trips.
type readPace struct {
	roundTrip time.Duration // 0 until the first answer
	measured  time.Time     // when roundTrip was set

	timed      uint64 // the question whose round trip is being measured, or 0
	timedSince time.Time
	lastAsked  time.Time
	unanswered int // the number of questions since the last answer

	timer timer // calls endGap
	armed bool
}

// noteQuestion is called for each question that leaves.
func (p *readPace) noteQuestion(question uint64, now time.Time) {
	p.lastAsked = now
	p.unanswered++
	if p.timed == 0 {
		p.timed, p.timedSince = question, now
	}
}

// noteAnswer is called for each answer. The answer to a later question ends a measurement without a
// result, because the timed question may be lost.
func (p *readPace) noteAnswer(question uint64, now time.Time) {
	p.unanswered = 0
	took := now.Sub(p.timedSince)
	if question == p.timed && (took <= p.roundTrip || now.Sub(p.measured) > roundTripLifetime) {
		p.roundTrip, p.measured = took, now
	}
	if question >= p.timed {
		p.timed = 0
	}
}

// overlaps reports whether several questions may be on their way.
func (p *readPace) overlaps() bool {
	return p.roundTrip >= distantRoundTrip && p.unanswered < maxUnanswered
}

// due reports whether the gap after the last question has passed. If not, due sets the timer, so
// that a round follows at the end of the gap.
func (p *readPace) due(now time.Time) bool {
	left := max(minQuestionGap, p.roundTrip/questionsPerTrip) - now.Sub(p.lastAsked)
	if left > 0 && !p.armed {
		p.armed = true
		p.timer.Reset(left)
	}
	return left <= 0
}

func (p *readPace) endGap() { p.armed = false }
