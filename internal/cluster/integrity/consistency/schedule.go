package consistency

import (
	"context"
	"slices"
	"time"

	"pando/internal/wait"
	"pando/store"
	"pando/store/compat"
)

const (
	// startPatience is how many election timeouts a start waits for the others, beyond the time
	// that hashing takes.
	startPatience = 3
	// restFactor is how many times as long as a hash has taken the member rests before it asks for
	// the next, whatever Options.Every says.
	restFactor = 10
	// alarmedEvery is the longest time between comparisons, in election timeouts, while there is a
	// finding. So an alarm ends soon after its cure.
	alarmedEvery = 5
)

// FirstCheck compares this member with the others, and returns when the verdict is in effect. It
// does not wait for a quorum, or long for slow members: the comparison is made up for later.
func (c *Checker) FirstCheck() {
	if !c.options.AtStart || c.alone() {
		return
	}
	deadline := time.Now().Add(startPatience * c.options.Election)
	for c.member.Leader() != 0 && time.Now().Before(deadline) {
		before, _ := c.look()
		if c.propose() != nil {
			break
		}
		p := c.await(c.life, func(p progress) bool { return p.hashed > before.seen || p.hashed == p.seen })
		ctx, cancel := context.WithTimeout(c.life, startPatience*c.options.Election+3*p.took)
		p = c.await(ctx, func(p progress) bool { return p.settled > before.seen || p.ended == p.seen })
		cancel()
		if p.settled > before.seen {
			return
		}
		wait.Sleep(c.life, c.options.Election/4)
	}
	c.Request()
}

// Request has the members compare as soon as there is a leader.
func (c *Checker) Request() {
	wait.Signal(c.requested)
}

// schedule proposes checkpoints until Close.
func (c *Checker) schedule() {
	requested := false
	for c.life.Err() == nil {
		p, changed := c.look()
		var due <-chan time.Time
		if rest := c.interval(requested); rest > 0 && p.ended == p.seen {
			due = time.After(time.Until(p.endedAt.Add(max(rest, restFactor*p.took))))
		}
		select {
		case <-due:
			requested = !c.begin(requested)
			c.update(func() { c.progress.endedAt = time.Now() })
		case <-c.requested:
			requested = true
		case <-changed:
		case <-c.life.Done():
		}
	}
}

// interval is the time from one round to the next, 0 if there is no next. Followers wait a little
// longer, so they propose only where the leader does not.
func (c *Checker) interval(requested bool) time.Duration {
	every := c.options.Every
	atMost := func(limit time.Duration) {
		if every == 0 || every > limit {
			every = limit
		}
	}
	if requested {
		atMost(c.options.Election)
	}
	if len(c.Verdict().Findings) > 0 {
		atMost(alarmedEvery * c.options.Election)
	}
	if c.member.Leader() != c.member.MemberID() {
		every += every / 4
	}
	return every
}

// begin starts a round, if one is of any use. It returns false if that has to be tried again.
func (c *Checker) begin(requested bool) bool {
	canReport := func(m store.Member) bool { return m.ID != c.member.MemberID() && compat.Reports(m) }
	v := c.Verdict()
	useful := requested || len(v.Findings) > 0 || slices.ContainsFunc(c.member.View().Members(), canReport)
	if c.alone() { // one last round drops the findings about those who have left
		useful = len(v.Findings) > 0 && !v.Own().Quarantined()
	}
	return !useful || c.member.Leader() != 0 && c.propose() == nil
}

func (c *Checker) alone() bool { return len(c.member.View().Members()) < 2 }

// propose returns nil when a new checkpoint has been applied here.
func (c *Checker) propose() error {
	ctx, cancel := context.WithTimeout(c.life, startPatience*c.options.Election)
	defer cancel()
	_, err := c.member.Do(ctx, store.Checkpoint())
	return err
}
