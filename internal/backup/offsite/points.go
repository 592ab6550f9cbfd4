package offsite

import (
	"slices"
	"sort"
	"sync"
	"time"

	"pando/internal/host"
)

const (
	// pointEvery bounds the error of a time: of the states within it, only the last is kept.
	pointEvery micros = 25_000
	// maxPoints lasts for half an hour of steady writes. After that a new chain begins.
	maxPoints = 1 << 16
)

// points remembers when the member reached the states that are not uploaded yet. The milestones of
// package past would miss changes of v3's users and leases, which raise no index and no revision.
// Its times count from origin on the monotonic clock. Any goroutine may call its methods.
type points struct {
	origin time.Time

	mu        sync.Mutex
	all       []point
	openUntil micros // until then, a new point replaces the last one
	dropped   uint64 // the entry of the last point that is no longer in all
}

func (ps *points) now() micros { return micros(time.Since(ps.origin).Microseconds()) }

// offset turns the time of a point into a time on the wall clock.
func (ps *points) offset() micros { return micros(host.Now().UnixMicro()) - ps.now() }

func (ps *points) add(p point) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	var last point
	if len(ps.all) > 0 {
		last = ps.all[len(ps.all)-1]
	}
	p.Time = ps.now()
	switch {
	case p.Entry == last.Entry:
		return
	case p.Term == last.Term && p.Time < ps.openUntil:
		ps.all = ps.all[:len(ps.all)-1]
	case p.Term != last.Term && p.Entry == last.Entry+1: // a leader's first entry changes nothing
		p.Time, ps.openUntil = last.Time, 0
	default:
		ps.openUntil = p.Time + pointEvery
	}
	if len(ps.all) == maxPoints {
		ps.drop(maxPoints / 2)
	}
	ps.all = append(ps.all, p)
}

func (ps *points) drop(n int) {
	if n > 0 {
		ps.dropped, ps.all = ps.all[n-1].Entry, slices.Clone(ps.all[n:])
	}
}

// countUpTo is the number of points at or before an entry.
func (ps *points) countUpTo(entry uint64) int {
	return sort.Search(len(ps.all), func(i int) bool { return ps.all[i].Entry > entry })
}

// forget drops the points before the last one at or before an entry.
func (ps *points) forget(entry uint64) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.drop(ps.countUpTo(entry) - 1)
}

// latest returns the last entry that was reached in a term and by a time, or 0. Its point stays.
func (ps *points) latest(term uint64, by micros) uint64 {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.openUntil = 0
	for _, p := range slices.Backward(ps.all) {
		if p.Term == term && p.Time <= by {
			return p.Entry
		}
	}
	return 0
}

// between returns the first few points after one entry and up to a later one. It returns none if
// some have been dropped.
func (ps *points) between(after, upTo uint64) []point {
	const few = 4096
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if after < ps.dropped {
		return nil
	}
	first := ps.countUpTo(after)
	return slices.Clone(ps.all[first:min(first+few, ps.countUpTo(upTo))])
}
