package audit

import (
	"context"
	"errors"
	"math"
)

const (
	// firstWindow is how many of the newest log entries are searched first. Each further window is
	// windowGrowth times as long.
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
	var first Latest
	reached, err := c.searchPage(ctx, q, m, first.keep(wanted, math.MaxInt))
	if err != nil {
		return Latest{}, err
	}
	if reached == q.UpTo {
		first.Gaps = m.finish(q.UpTo)
		return first, nil
	}
	return c.searchWindows(ctx, q, m, wanted)
}

// searchWindows searches a window at the end of the log, and moves the window's start until the
// window has a few more records than are wanted.
func (c *Cluster) searchWindows(ctx context.Context, q question, m *merge, wanted int) (Latest, error) {
	last := q.UpTo.Entry
	// A window that starts after the entry sparse has too few records, and after crowded too many.
	sparse, crowded, anyCrowded := last, uint64(0), false
	for start := last - min(last, firstWindow); ; {
		most := firstWindow + windowGrowth*wanted
		if sparse-start <= 1 {
			most = math.MaxInt // no window is between the two
		}
		q.After = endOf(start)
		m.restart(q.After)
		var found Latest
		err := c.search(ctx, q, m, found.keep(wanted, most))
		switch {
		case errors.Is(err, errCrowded):
			crowded, anyCrowded = start, true
		case err != nil:
			return Latest{}, err
		case found.Omitted > 0, start == 0:
			found.Gaps = m.finish(q.UpTo)
			return found, nil
		default:
			sparse = start
		}
		if anyCrowded {
			start = crowded + (sparse-crowded)/2
		} else {
			start = last - min(last, windowGrowth*(last-start))
		}
	}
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
