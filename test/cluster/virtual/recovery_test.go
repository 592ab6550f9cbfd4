package virtual

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"pando/test/harness/inprocess"
)

// slowRate is the speed of a slow link in bytes per second. A catch-up then takes several seconds.
const slowRate = 10_000

// leaveBehind stops some members, and lets the others write about 1 KB so many times.
func (c *cluster) leaveBehind(writes int, away ...*member) {
	for _, m := range away {
		inprocess.Must(c.t, m.kill())
	}
	others := c.without(away...)
	for i := range writes {
		others[0].insist("PUT", fmt.Sprintf("/v2/keys/large/%d?value=%s", i, strings.Repeat("v", 1000)), "", `"set"`)
	}
	c.recover(others...)
}

// loseDisk kills the member, and empties its disk.
func (m *member) loseDisk() {
	inprocess.Must(m.c.t, m.kill())
	inprocess.Must(m.c.t, os.RemoveAll(m.dir))
}

// emptyDisks stops all members, and starts some on empty disks. With no peer to warn them, these
// members begin under their old IDs.
func (c *cluster) emptyDisks(emptied ...*member) {
	c.note("empty", emptied)
	for _, m := range c.members {
		inprocess.Must(c.t, m.kill())
	}
	for _, m := range emptied {
		inprocess.Must(c.t, os.RemoveAll(m.dir))
		m.start()
	}
}

// foundAgain forgets the cluster, and starts some of its founders as if for the first time.
func (c *cluster) foundAgain(first ...*member) {
	for _, m := range c.members {
		m.loseDisk()
	}
	c.written = nil
	c.heal(first...)
}

func (c *cluster) narrow(rate int, members ...*member) {
	for _, m := range members {
		c.network.Narrow(m.ip, rate)
	}
}

var appliedMetric = regexp.MustCompile(`\netcd_server_proposals_applied_total .*`)

// awaitFirstEntries returns when a starting member has applied something that it got from the leader.
func (m *member) awaitFirstEntries() {
	applied := func() string { return string(appliedMetric.Find(m.insist("GET", "/metrics", "", "applied"))) }
	m.c.pass(0.1) // for the replay of its own log
	before := applied()
	m.c.await("entries at "+m.name, func() error {
		if applied() == before {
			return errors.New(before)
		}
		return nil
	})
}

// disturbRecovery lets members catch up over slow links, and causes further faults before they have finished.
func (l life) disturbRecovery() {
	l.pass(5) // all have the founding's mark
	var recovering []*member
	for range (len(l.members) - 1) / 2 {
		recovering = append(recovering, l.pick(l.without(recovering...)))
	}
	l.leaveBehind(5+l.IntN(20), recovering...)
	if l.IntN(2) == 0 {
		emptied := l.pick(l.without(recovering...))
		l.emptyDisks(emptied)
		recovering = append(recovering, emptied)
	}
	l.narrow(slowRate, recovering...)
	l.heal(l.members...)
	victim := recovering[len(recovering)-1]
	if l.IntN(2) == 0 {
		victim.awaitFirstEntries()
	} else {
		l.pass(2 * l.Float64())
	}
	switch l.IntN(3) {
	case 0:
		l.isolate(victim)
	default:
		for _, source := range l.without(recovering...) {
			l.isolate(source)
		}
	}
	l.narrow(0, recovering...)
	for range 2 {
		l.pass(8)
		_ = l.pick(recovering).write() // it counts if it is acknowledged
		l.disturb()
	}
	l.compare()
}
