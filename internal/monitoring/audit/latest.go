package audit

import (
	"context"
	"errors"
	"math"
)

const (
	// firstWindow is how many of the newest log entries are searched first. Each further window is
	// windowGrowth times as long, or as short.
	firstWindow  = 1024
	windowGrowth = 16
)

var errCrowded = errors.New("the window has far more records than are wanted")

// Latest is the newest records of a query.
type Latest struct {
	Lines []Line // oldest first
	// Omitted counts the older records that were seen. It is 0 only if there are none.
	Omitted int
	Gaps    []Gap // in the part of the log that was searched
}

// Latest returns the last records that History would emit.
func (c *Cluster) Latest(ctx context.Context, query Query, wanted int) (Latest, error) {
	q, end := c.beginHistory(query)
	defer end()
	m := c.newMerge(q)
	// Only for the log's first page does a member catch up, and say which refusals it has forgotten.
	first, err := c.askForPages(ctx, q, m)
	if err != nil {
		return Latest{}, err
	}
	s := &windowSearch{cluster: c, question: q, merge: m, wanted: wanted, first: first, sparse: q.UpTo.Entry}
	if first.reached == q.UpTo {
		return s.window(ctx, 0, math.MaxInt)
	}
	return s.run(ctx)
}

// windowSearch searches windows at the end of the log. It keeps the pages that have few records, so
// that the files are read only once for a quiet key.
type windowSearch struct {
	cluster  *Cluster
	question question
	merge    *merge
	wanted   int

	first  pages   // of the log
	sparse uint64  // the window that starts after this entry has too few records
	newest []pages // of that window
}

// run moves the window's start until the window has a few more records than are wanted.
func (s *windowSearch) run(ctx context.Context) (Latest, error) {
	last := s.question.UpTo.Entry
	// If crowded is before s.sparse, the window that starts after crowded had too many records. It
	// may have few at the next try, because a member has stopped or has removed old files.
	crowded := last
	for start := last - min(last, firstWindow); ; {
		most := firstWindow + windowGrowth*s.wanted
		if s.sparse-start <= 1 {
			most = math.MaxInt // no window is between the two
		}
		found, err := s.window(ctx, start, most)
		switch {
		case errors.Is(err, errCrowded):
			crowded = start
		case err != nil:
			return Latest{}, err
		case found.Omitted > 0, start == 0:
			return found, nil
		}
		start = s.nextStart(start, crowded)
	}
}

// nextStart shrinks or grows the window until one was crowded and one was sparse. Then it bisects.
func (s *windowSearch) nextStart(start, crowded uint64) uint64 {
	last := s.question.UpTo.Entry
	if s.sparse == last {
		return last - max(1, (last-start)/windowGrowth)
	}
	if crowded < s.sparse {
		return crowded + (s.sparse-crowded)/2
	}
	start = last - min(last, windowGrowth*(last-start))
	if start < s.first.reached.Entry {
		return 0
	}
	return start
}

// window returns the last records after the entry start. If it omits none, start becomes s.sparse.
func (s *windowSearch) window(ctx context.Context, start uint64, mostOmitted int) (found Latest, err error) {
	q, keep := s.question, found.keep(s.wanted, mostOmitted)
	q.After, q.UpTo = endOf(start), endOf(s.sparse)
	s.merge.restart(q.After)
	var older []pages
	for q.After.before(q.UpTo) {
		next, err := s.pages(ctx, q)
		if err != nil {
			return Latest{}, err
		}
		if err := s.merge.add(next, keep); err != nil {
			return Latest{}, err
		}
		if found.Omitted == 0 {
			older = append(older, next)
		}
		q.After = next.reached
	}
	for _, next := range s.newest {
		if err := s.merge.add(next, keep); err != nil {
			return Latest{}, err
		}
	}
	if found.Omitted == 0 {
		s.sparse, s.newest = start, append(older, s.newest...)
	}
	if found.Omitted > 0 || start == 0 { // no further window follows
		found.Gaps = s.merge.finish(s.question.UpTo)
	}
	return found, nil
}

// pages does not ask for the log's first pages again.
func (s *windowSearch) pages(ctx context.Context, q question) (pages, error) {
	if q.After == endOf(0) {
		return pages{s.first.replies, earlier(s.first.reached, q.UpTo)}, nil
	}
	return s.cluster.askForPages(ctx, q, s.merge)
}

// keep returns a function that collects the last lines. It fails with errCrowded if it has omitted too many.
func (l *Latest) keep(wanted, mostOmitted int) func(Line) error {
	return func(line Line) error {
		if len(l.Lines) == wanted {
			l.Lines, l.Omitted = l.Lines[1:], l.Omitted+1
		}
		l.Lines = append(l.Lines, line)
		if l.Omitted > mostOmitted {
			return errCrowded
		}
		return nil
	}
}
