package history

import (
	"iter"
	"slices"
	"time"
)

const (
	// leaderless is how many election timeouts without a known leader excuse a restarted member's old
	// state. A member waits for three.
	leaderless = 2
	// never is earlier than anything in a history.
	never = time.Duration(-1)
)

// run is a process, with what follows for it from the history.
type run struct {
	*Process
	ended    time.Duration // when the member's next process started
	upToDate time.Duration // each of its answers reflects all that happened before this time
	indexes  peaks         // of its answers
}

// runs decides how up to date each process has to be. It takes the plain reads of one API.
func (h *History) runs(peeks []*Op) (all []*run) {
	latest := map[string]*run{}          // by member
	filled := map[string]time.Duration{} // by member: when it began to fill its empty directory
	for _, p := range h.processes {
		own := filter(peeks, func(o *Op) bool { return o.Process == p })
		r := &run{Process: p, ended: forever, indexes: peaksOf(own, func(o *Op) uint64 { return o.Index })}
		before, restarted := latest[p.Member]
		if restarted {
			before.ended = p.started
		} else {
			filled[p.Member] = never
		}
		switch {
		case p.Running || p.Older:
			r.upToDate, filled[p.Member] = never, never
		case p.Blank:
			r.upToDate, filled[p.Member] = p.started, p.started
		case p.fullDisk || h.mayHaveLackedLeader(p):
			r.upToDate = filled[p.Member]
		default:
			r.upToDate = p.started
		}
		latest[p.Member], all = r, append(all, r)
	}
	return all
}

// mayHaveLackedLeader reports whether a process can have run for long before it saw its first leader or
// gave its first answer. Only its own word counts as proof of a leader, so a busy machine can only add excuses.
func (h *History) mayHaveLackedLeader(p *Process) bool {
	until := forever
	for _, o := range h.ops {
		if o.Process == p {
			until = min(until, o.Return)
		}
	}
	for _, led := range p.led {
		until = min(until, led)
	}
	return until-p.started >= leaderless*h.election
}

// sources are the processes that can have answered a plain read. Behind a proxy that is any member.
func (e *evidence) sources(read *Op) []*run {
	return filter(e.runs, func(r *run) bool {
		if read.Process.Proxy {
			return !r.Proxy && r.started <= read.Return && read.Call <= r.ended
		}
		return r.Process == read.Process
	})
}

// wrongPeeks yields each plain read that is wrong for all its sources, with the first of them.
func (e *evidence) wrongPeeks(wrong func(*Op, *run) bool) iter.Seq2[*Op, *run] {
	return func(yield func(*Op, *run) bool) {
		for _, o := range e.peeks {
			sources := e.sources(o)
			explained := slices.ContainsFunc(sources, func(r *run) bool { return !wrong(o, r) })
			if len(sources) > 0 && !explained && !yield(o, sources[0]) {
				return
			}
		}
	}
}

// statesAreReal compares what plain reads and recalls show with the changes up to their indexes.
func statesAreReal(e *evidence, report reporter) {
	for _, o := range e.peeks {
		if err := e.compare(o); err != nil {
			report("%v: %v %v", o.Process, o, err)
		}
	}
	for _, o := range e.recalls {
		if err := e.compare(o); err != nil {
			report("%v %v", o, err)
		}
	}
}

// statesAdvance finds a process that answers from an older state than it has shown before.
func statesAdvance(e *evidence, report reporter) {
	goesBack := func(o *Op, r *run) bool { return !o.NoIndex && o.Index < r.indexes.before(o.Call).Index }
	for o, r := range e.wrongPeeks(goesBack) {
		report("%v: %v came after %v", o.Process, o, r.indexes.before(o.Call))
	}
}

// startsCatchUp finds a process that answers without something that a client had seen before it started.
func startsCatchUp(e *evidence, report reporter) {
	behind := func(o *Op, r *run) bool { return !o.NoIndex && o.Index < e.indexes.before(r.upToDate).Index }
	for o, r := range e.wrongPeeks(behind) {
		report("%v answered a %v, but the cluster had reached index %d before %v",
			o.Process, o, e.indexes.before(r.upToDate).Index, short(r.upToDate))
	}
}

// strangersAreRefused finds an answer to an anonymous client from a process that has to know of the
// passwords: it has started later, or has shown a write that was sent later.
func strangersAreRefused(e *evidence, report reporter) {
	for _, protected := range e.h.protected[e.api] {
		guarded := ^uint64(0) // every state from this index on has the passwords
		for _, o := range e.answers {
			if o.acknowledged() && o.Call >= protected.from {
				guarded = min(guarded, o.Index)
			}
		}
		leaks := func(o *Op, r *run) bool {
			knows := r.upToDate >= protected.from || (!r.Older && r.indexes.before(o.Call).Index >= guarded)
			return o.Anonymous && knows && o.Return < protected.to
		}
		for o := range e.wrongPeeks(leaks) {
			report("%v answered an anonymous %v, but passwords were on since %v",
				o.Process, o, short(protected.from))
		}
	}
}
