package consistency

import (
	"context"
	"net/http"
	"slices"
	"time"

	"pando/internal/network/peer"
)

// route asks for the report of the checkpoint at a log index.
var route = peer.Route[uint64, report]{Path: "/pando/digest/1", Reuse: peer.Burst}

// Statuses of an answer without a report.
const (
	statusHashing = http.StatusAccepted // ask again
	statusBehind  = http.StatusTooEarly // the checkpoint has not been applied yet
	statusMissed  = http.StatusGone     // there will be no report for it
)

const (
	// keptReports is how many of its reports a member keeps for slower ones.
	keptReports = 8
	// maxRound bounds the wait for a member that is still hashing.
	maxRound = 5 * time.Minute
)

// ownReport is this member's report for the checkpoint at index.
type ownReport struct {
	index  uint64
	report report
}

// answer answers another member. It waits for the report for one election timeout at most.
func (c *Checker) answer(ctx context.Context, index uint64) (report, error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.Election)
	defer cancel()
	switch p := c.await(ctx, func(p progress) bool { return p.hashed >= index }); {
	case p.seen < index:
		return report{}, &peer.Refusal{Status: statusBehind}
	case p.hashed < index:
		return report{}, &peer.Refusal{Status: statusHashing}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, own := range c.reports {
		if own.index == index {
			return own.report, nil
		}
	}
	return report{}, &peer.Refusal{Status: statusMissed}
}

// reply is what came of asking a member.
type reply struct {
	member uint64
	report report
	err    error
}

// gather adds the others' reports to a tally, and calls added after each. missed says that a
// member gave none which may give one for the next checkpoint.
func (c *Checker) gather(ctx context.Context, index uint64, t *tally, added func()) (missed bool) {
	missing := slices.DeleteFunc(slices.Clone(t.members), func(id uint64) bool { return id == c.member.MemberID() })
	ask := func(ctx context.Context, id uint64) (reply, error) { return c.fetch(ctx, id, index), nil }
	for r := range peer.All(ctx, maxRound, missing, ask) {
		if r.err == nil {
			t.reports[r.member] = r.report
			added()
		}
		missed = missed || peer.StatusOf(r.err) == statusBehind || peer.StatusOf(r.err) == statusMissed
	}
	return missed
}

// fetch asks a member for its report for as long as that member is hashing and ctx lasts.
func (c *Checker) fetch(ctx context.Context, member, index uint64) reply {
	for {
		got, err := route.Call(ctx, c.peers, member, 2*c.options.Election, index)
		if peer.StatusOf(err) != statusHashing || ctx.Err() != nil {
			return reply{member, got, err}
		}
	}
}
