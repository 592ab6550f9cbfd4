package consistency

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"time"
)

// Path is where members ask for reports, on the peer port. The question is the log index of a
// checkpoint in decimal. etcd and earlier versions answer 404.
const Path = "/pando/digest/1"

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

// Answer answers another member. It waits for the report for one election timeout at most.
func (c *Checker) Answer(ctx context.Context, question []byte) (status int, answer []byte) {
	index, err := strconv.ParseUint(string(question), 10, 64)
	if err != nil {
		return http.StatusBadRequest, nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.options.Election)
	defer cancel()
	switch p := c.await(ctx, func(p progress) bool { return p.hashed >= index }); {
	case p.seen < index:
		return statusBehind, nil
	case p.hashed < index:
		return statusHashing, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, own := range c.reports {
		if own.index == index {
			answer, _ = json.Marshal(own.report) // nothing in it can fail
			return http.StatusOK, answer
		}
	}
	return statusMissed, nil
}

// reply is what came of asking a member. The status is 0 if no usable answer came.
type reply struct {
	member uint64
	status int
	report report
}

// gather adds the missing reports to a tally, and calls added after each. missed says that a
// member gave none which may give one for the next checkpoint.
func (c *Checker) gather(ctx context.Context, index uint64, t *tally, added func()) (missed bool) {
	ctx, cancel := context.WithTimeout(ctx, maxRound)
	defer cancel()
	replies, asked := make(chan reply), 0
	for _, id := range t.members {
		if _, ok := t.reports[id]; !ok {
			asked++
			go func() { replies <- c.fetch(ctx, id, index) }() // the loop below waits for it
		}
	}
	for range asked {
		switch r := <-replies; r.status {
		case http.StatusOK:
			t.reports[r.member] = r.report
			added()
		case statusBehind, statusMissed:
			missed = true
		}
	}
	return missed
}

// fetch asks a member for its report for as long as that member is hashing and ctx lasts.
func (c *Checker) fetch(ctx context.Context, member, index uint64) reply {
	for {
		try, cancel := context.WithTimeout(ctx, 2*c.options.Election)
		status, answer, err := c.member.Ask(try, member, strconv.AppendUint(nil, index, 10))
		cancel()
		r := reply{member: member, status: status}
		if err != nil || status == http.StatusOK && json.Unmarshal(answer, &r.report) != nil {
			return reply{member: member}
		}
		if status != statusHashing || ctx.Err() != nil {
			return r
		}
	}
}
