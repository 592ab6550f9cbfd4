package history

import (
	"slices"
	"sort"
	"time"
)

const (
	// slack is how far the cluster's time may be off: a second, and half a round trip between members.
	slack = 2 * time.Second
	// prompt is the longest time between two acknowledged TTLs that counts as working time.
	prompt = 1500 * time.Millisecond

	// Overdue is the working time within which a key has to expire after its TTL.
	Overdue = 10 * time.Second
	// Settling is the working time within which the cluster's time has to follow a quorum's clocks.
	Settling = 30 * time.Second
)

// work are the spans in which the cluster was seen to work: it acknowledged one write with a TTL
// promptly after the other. That time stands still during an outage and on an overloaded machine.
type work []span

func workOf(ops []*Op, a API) (w work) {
	last := -prompt
	for _, o := range ops {
		if o.API != a || o.TTL == 0 || o.Outcome != Done {
			continue
		}
		if o.Return-last < prompt {
			w = append(w, span{last, o.Return})
		}
		last = o.Return
	}
	return w
}

// between is the working time from one time to another.
func (w work) between(from, to time.Duration) (sum time.Duration) {
	for _, s := range w {
		sum += max(0, min(s.to, to)-max(s.from, from))
	}
	return sum
}

// agreement is what a quorum of clocks shows, from some time on.
type agreement struct {
	since time.Duration
	ahead time.Duration
	none  bool // no quorum of clocks agrees
}

// withClocks adds an agreement, unless the clocks have left the last one as it was. In the beginning
// all clocks are right.
func withClocks(all []agreement, now time.Duration, clocks []time.Duration) []agreement {
	next := agreement{since: now, none: true}
	for _, ahead := range clocks {
		same := filter(clocks, func(other time.Duration) bool { return other == ahead })
		if len(same) > len(clocks)/2 {
			next.ahead, next.none = ahead, false
		}
	}
	last := agreementAt(all, now)
	if next.ahead == last.ahead && next.none == last.none {
		return all
	}
	return append(all, next)
}

func agreementAt(all []agreement, t time.Duration) agreement {
	n := sort.Search(len(all), func(i int) bool { return all[i].since > t })
	if n == 0 {
		return agreement{since: never}
	}
	return all[n-1]
}

// steady reports whether the cluster's time has no reason to step between two times. Leases of the v3
// API do not depend on that time.
func (e *evidence) steady(from, to time.Duration) bool {
	clocks := agreementAt(e.h.clocks, to)
	if e.api == V3 || clocks.since == never {
		return true
	}
	return !clocks.none && e.work.between(clocks.since, from) >= Settling
}

// lastTTL returns the request that has written a key last, if it gave the key a TTL.
func (e *evidence) lastTTL(past []change) *Op {
	for _, c := range slices.Backward(past) {
		if c.value == "" {
			continue
		}
		if put := e.writers[c.value]; put != nil && put.TTL > 0 {
			return put
		}
		break
	}
	return nil
}

// keysLive finds a key that is gone before its TTL can have ended.
func keysLive(e *evidence, report reporter) {
	for _, o := range e.answers {
		for key, past := range e.pasts(o) {
			_, shown := o.Shown[key]
			put := e.lastTTL(past)
			if !shown && put != nil && o.Return < put.Call+put.TTL-slack && e.steady(put.Call, o.Return) {
				report("%s had a TTL of %v from %v on, but is missing in %v", key, put.TTL, short(put.Call), o)
			}
		}
	}
}

// keysExpire finds a key that is still there long after its TTL. A new leader renews all leases.
func keysExpire(e *evidence, report reporter) {
	for _, o := range e.ordered {
		for key, v := range o.Shown {
			put := e.writers[v.Value]
			if put == nil || put.TTL == 0 || put.Outcome != Done {
				continue
			}
			began := put.Return
			if e.api == V3 {
				began = max(began, e.terms.before(o.Return).Return)
			}
			if e.work.between(began+put.TTL, o.Call) > Overdue && e.steady(put.Call, o.Return) {
				report("%s had a TTL of %v from %v on, but is still in %v", key, put.TTL, short(put.Return), o)
			}
		}
	}
}

// expirationsAgree compares the expiration of each new TTL with the clocks of the quorum.
func expirationsAgree(e *evidence, report reporter) {
	for _, o := range e.answers {
		if o.API != V2 || o.TTL == 0 || !e.steady(o.Call, o.Return) {
			continue
		}
		clocks := agreementAt(e.h.clocks, o.Return)
		stamped := o.Expiration.Sub(e.h.began) - o.TTL - clocks.ahead
		if stamped < o.Call-slack || stamped > o.Return+slack {
			report("the expiration of %s, written at %v, is %v off the clocks, which have agreed since %v",
				o.Key, short(o.Call), (stamped - o.Call).Round(time.Second), short(max(0, clocks.since)))
		}
	}
}
