package raft

import "time"

// clock counts ticks, one for each heartbeat interval. A follower wakes for each message of its
// leader anyway, about once in an interval, and counts the ticks that are due then. Its timer only
// checks now and then whether the leader has fallen silent. So an idle member wakes half as often.
// Only the loop uses it.
type clock struct {
	interval time.Duration
	// late is how many ticks a follower may make up for at once: half an election
	// timeout, so that it counts on time when one ends. More have not been put off but
	// missed, because the process stood still, and say nothing about the leader.
	late    int
	counted time.Time // the moment of the last tick
	heard   time.Time // when the last message came
	patient bool      // the timer waits for more than the next tick

	env   environment
	timer timer
}

// newClock begins now. The caller sets the timer to the first interval.
func newClock(interval, election time.Duration, env environment, t timer) *clock {
	return &clock{interval: interval, late: max(int(election/interval/2), 1), counted: env.now(), env: env, timer: t}
}

// due is the number of ticks since the last call.
func (c *clock) due(now time.Time) int {
	n := now.Sub(c.counted) / c.interval
	c.counted = c.counted.Add(n * c.interval)
	return min(int(n), c.late)
}

// message is called when a message has come. It returns the ticks that are due before it.
func (c *clock) message() int {
	c.heard = c.env.now()
	return c.due(c.heard)
}

// ranOut is called when the timer has run out. It returns the ticks that are due.
func (c *clock) ranOut(follows bool) int {
	now := c.env.now()
	n := c.due(now)
	c.arm(now, follows && now.Sub(c.heard) < c.interval+c.interval/2)
	return n
}

// onTime is called while there is no leader. Ticks come on time from then on.
func (c *clock) onTime() {
	if c.patient {
		now := c.env.now()
		c.due(now)
		c.arm(now, false)
	}
}

// arm sets the timer to the next tick or, if patient, to the time when half an election timeout has
// passed without a message. It is not set again at each message, because the runtime would wake at
// the old time as well.
func (c *clock) arm(now time.Time, patient bool) {
	next := c.counted.Add(c.interval)
	if patient {
		next = c.counted.Add(time.Duration(c.late)*c.interval + c.interval/2)
	}
	c.timer.Reset(next.Sub(now))
	c.patient = patient
}
