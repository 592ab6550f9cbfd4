package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// maxHoles is how many parts of the log without records are listed one by one.
const maxHoles = 20

var errOff = errors.New("keeps no history (--audit-size is 0)")

// History calls emit for the records of all members that match a query, oldest first, up to what this
// member has applied. It holds one page of each member in memory. The error is that of emit or ctx.
func (c *Cluster) History(ctx context.Context, query Query, emit func(Line) error) ([]Gap, error) {
	q, end := c.beginHistory(query)
	defer end()
	m := c.newMerge(q)
	for q.After.before(q.UpTo) {
		next, err := c.askForPages(ctx, q, m)
		if err != nil {
			return nil, err
		}
		if err := m.add(next, emit); err != nil {
			return nil, err
		}
		q.After = next.reached
	}
	return m.finish(q.UpTo), nil
}

// beginHistory is begin for a query of the whole log.
func (c *Cluster) beginHistory(query Query) (q question, end func()) {
	q, end = c.begin()
	q.Filter = &filter{Keys: query.Keys, Key: []byte(cut(query.Key, maxKey)), Recursive: query.Recursive, Refused: query.Refused}
	if query.Since.After(time.Unix(0, 0)) {
		q.Filter.Since = int64(query.Since.Sub(time.Unix(0, 0))) // which does not overflow
	}
	q.After, q.UpTo = endOf(0), endOf(c.applied())
	return q, end
}

// pages are the members' replies to one question.
type pages struct {
	replies []reply
	reached Position // by all of them
}

// askForPages leaves out the members that have failed to send an earlier page.
func (c *Cluster) askForPages(ctx context.Context, q question, m *merge) (pages, error) {
	members := slices.DeleteFunc(c.everybody(m.names), func(id uint64) bool { return m.silent[id] })
	p := pages{m.usable(c.askAll(ctx, members, q), q.After), q.UpTo}
	for _, r := range p.replies {
		p.reached = earlier(p.reached, r.Page.Reached)
	}
	return p, ctx.Err()
}

// add emits the records of the next pages.
func (m *merge) add(p pages, emit func(Line) error) error {
	m.cover(p.replies, p.reached)
	return m.emit(p.replies, p.reached, emit)
}

func (c *Cluster) newMerge(q question) *merge {
	view := c.member.View()
	return &merge{
		filter: q.Filter, covered: q.After, names: namesIn(view), removed: view.RemovedMembers(),
		silent: map[uint64]bool{}, unknown: map[uint64]int{},
	}
}

// restart forgets what a search has learnt about the log, and keeps what it knows about the members.
func (m *merge) restart(after Position) {
	m.covered, m.ended, m.holes = after, 0, 0
	m.gaps = slices.DeleteFunc(m.gaps, func(g Gap) bool { return g.Member == "" })
	clear(m.unknown)
}

// merge is what History remembers from page to page.
type merge struct {
	*filter
	names   map[uint64]string
	removed []uint64

	old     Position // some member passed it before since
	covered Position // holes up to here have been reported
	ended   int64    // when a member was at covered
	holes   int

	gaps    []Gap
	silent  map[uint64]bool // members that have failed to send a page
	unknown map[uint64]int  // changes without a client, by the member that took them; 0 for any other
}

func (m *merge) name(id uint64) string { return nameOf(m.names[id], id) }

func (m *merge) report(member uint64, format string, args ...any) {
	gap := Gap{m.name(member), "member " + m.name(member) + " " + fmt.Sprintf(format, args...)}
	if !slices.Contains(m.gaps, gap) {
		m.gaps = append(m.gaps, gap)
	}
}

// usable returns the replies that have a page, and reports the others.
func (m *merge) usable(replies []reply, after Position) (usable []reply) {
	for _, r := range replies {
		if r.err != nil || r.Page == nil || !after.before(r.Page.Reached) {
			m.silent[r.member] = true
			m.report(r.member, "%v: who sent the requests that it took is unknown", cmp.Or(r.err, errOff))
			continue
		}
		if r.Page.Lossy {
			m.report(r.member, "has lost records of refused requests, renewals, or changes of users, members and shares")
		}
		if r.Page.Forgot > m.Since {
			m.report(r.member, "no longer has all refused requests, joins, and changes of users and shares before %s: newer ones took their room",
				time.Unix(0, r.Page.Forgot).UTC().Add(time.Second).Format(time.RFC3339))
		}
		usable, m.old = append(usable, r), later(m.old, r.Page.Old)
	}
	return usable
}

// cover reports the parts of the log before a position for which no member has records.
func (m *merge) cover(replies []reply, reached Position) {
	var spans []span
	for _, r := range replies {
		spans = append(spans, r.Page.Spans...)
	}
	slices.SortFunc(spans, func(a, b span) int { return cmp.Or(a.From.compare(b.From), cmp.Compare(a.Began, b.Began)) })
	for _, s := range spans {
		if !s.From.before(reached) {
			break
		}
		if m.covered.before(s.From) && s.Began >= m.Since && m.old.before(s.From) {
			m.hole(s.Began)
		}
		if m.covered.before(s.To) {
			m.covered, m.ended = s.To, s.Ended
		}
	}
}

// hole reports that there are no records from covered until a time, 0 for now.
func (m *merge) hole(until int64) {
	format := func(t int64) string { return time.Unix(0, t).UTC().Format(time.RFC3339) }
	var when, why string
	switch {
	case m.holes >= maxHoles:
		when = " at further times"
	case m.ended != 0 && until != 0:
		when = " between " + format(m.ended) + " and " + format(until)
	case m.ended != 0:
		when = " after " + format(m.ended)
	case until != 0:
		when, why = " before "+format(until), ". The members that answered have joined since, or no longer have older records"
	}
	if gap := (Gap{Message: "the history has a gap: changes" + when + " may be missing" + why}); !slices.Contains(m.gaps, gap) {
		m.gaps, m.holes = append(m.gaps, gap), m.holes+1
	}
}

// held is one member's copy of a record.
type held struct {
	Record
	by uint64
}

// emit passes on the best copy of each record up to a position: the one that knows the client, or else
// the earliest, because a member that catches up records changes late.
func (m *merge) emit(replies []reply, reached Position, emit func(Line) error) error {
	var all []held
	for _, from := range replies {
		eachRecord(string(from.Page.Records), func(r *Record, _ string) bool {
			// A member that runs 1.15 sends both kinds.
			if m.wantsKind(r) && !reached.before(r.Position) && (r.is(Known) || m.old.before(r.Position)) {
				all = append(all, held{*r, from.member})
			}
			return true
		})
	}
	slices.SortFunc(all, func(a, b held) int {
		return cmp.Or(a.compare(b.Position), cmp.Compare(b.Flags&Known, a.Flags&Known), cmp.Compare(a.Time, b.Time))
	})
	for _, r := range slices.CompactFunc(all, func(a, b held) bool { return a.Position == b.Position }) {
		origin, name := m.origin(&r), ""
		if origin != 0 {
			name = m.name(origin)
		}
		line := r.line(name)
		if line.UnknownClient {
			m.unknown[origin]++
		}
		if err := emit(line); err != nil {
			return err
		}
	}
	return nil
}

// origin is the member that took the request of a record, 0 if that is unknown.
func (m *merge) origin(r *held) uint64 {
	switch {
	case r.is(Known) && (r.is(Refusal|OfMember) || uint16(r.by) == r.Origin):
		return r.by
	case r.is(OfMember):
		return 0
	}
	for _, id := range slices.Concat(slices.Sorted(maps.Keys(m.names)), m.removed) {
		if uint16(id) == r.Origin {
			return id
		}
	}
	return 0
}

// finish returns all gaps of a history that was to reach a position.
func (m *merge) finish(upTo Position) []Gap {
	if m.covered.before(upTo) {
		m.hole(0)
	}
	for _, id := range slices.Sorted(maps.Keys(m.unknown)) {
		switch n := m.unknown[id]; {
		case m.silent[id]:
		case id == 0:
			m.gaps = append(m.gaps, Gap{Message: fmt.Sprintf("who made %d of these changes is unknown: they came through a former member", n)})
		case slices.Contains(m.removed, id):
			m.report(id, "has been removed: who made %d of these changes is unknown", n)
		default:
			m.report(id, "has a gap in its records: who made %d of these changes is unknown", n)
		}
	}
	return m.gaps
}
