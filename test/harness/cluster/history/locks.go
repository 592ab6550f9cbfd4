package history

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// enoughService is the time that a holder gets to find a member that serves. With the default TTL,
// a holder's context ends 4.67 s after a refresh was due.
const enoughService = 4500 * time.Millisecond

// Tenure is the time in which one client held an exclusive lock, with the default TTL.
type Tenure struct {
	Lock     string
	Token    uint64
	From, To time.Duration // the holder's context was alive at both times
	Lost     bool          // the context ended just after To, and before the holder was done
}

func (t Tenure) String() string {
	return fmt.Sprintf("holder %d of %s [%v, %v]", t.Token, t.Lock, short(t.From), short(t.To))
}

// Held records a tenure that has ended.
func (h *History) Held(t Tenure) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tenures = append(h.tenures, t)
}

// Served records that one member has promptly acknowledged one write after the other between two times.
func (h *History) Served(from, to time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.served = append(h.served, span{from, to})
}

// tenures returns the tenures in order. It leaves out those that a step of the cluster's time may have cut short.
func (e *evidence) tenures() []Tenure {
	all := filter(e.h.tenures, func(t Tenure) bool { return e.api == V2 && e.steady(t.From, t.To+slack) })
	slices.SortFunc(all, func(a, b Tenure) int { return cmp.Compare(a.From, b.From) })
	return all
}

// holdersTakeTurns compares each holder of a lock with the previous holder.
func holdersTakeTurns(e *evidence, report reporter) {
	latest := map[string]Tenure{}
	for _, t := range e.tenures() {
		switch previous := latest[t.Lock]; {
		case t.From < previous.To:
			report("%v overlaps with %v", t, previous)
		case t.Token <= previous.Token:
			report("%v has no higher token than %v", t, previous)
		}
		latest[t.Lock] = t
	}
}

// holdersKeepLocks finds a lock that was lost although a member would have refreshed the key.
func holdersKeepLocks(e *evidence, report reporter) {
	for _, t := range e.tenures() {
		for _, s := range e.h.served {
			if t.Lost && s.from <= t.To-enoughService && t.To+prompt <= s.to {
				report("%v lost the lock, although a member served from %v to %v", t, short(s.from), short(s.to))
			}
		}
	}
}
