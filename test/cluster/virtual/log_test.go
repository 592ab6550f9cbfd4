package virtual

import (
	"slices"
	"strings"
	"testing"

	"go.uber.org/zap"

	"pando/test/harness/inprocess"
	"pando/test/harness/need"
)

// warned checks the beginnings of some members' warnings and errors, in alphabetical order.
func (c *cluster) warned(by []*member, want ...string) {
	c.t.Helper()
	var got []string
	for _, e := range c.logs.All() {
		name, _, _ := strings.Cut(e.LoggerName, ".")
		if e.Level >= zap.WarnLevel && slices.ContainsFunc(by, func(m *member) bool { return m.name == name }) {
			got = append(got, name+": "+e.Message)
		}
	}
	slices.Sort(got)
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		c.t.Fatalf("warnings %q, want %q", got, want)
	}
}

// No disk is slow on the virtual clock, so no warning has an excuse.
func TestOrdinaryDayHasNoWarning(t *testing.T) {
	need.Long(t)
	run(t, usual(3), func(c *cluster) {
		c.logs.TakeAll() // the first write was slow, because it came before the first election
		for _, m := range c.members {
			inprocess.Must(c.t, m.stop())
			c.pass(10)
			c.recover(c.members...)
			c.pass(2)
			if c.logged(m.name+" has stopped") != 2 || c.logged(m.name+" is back") != 2 {
				c.t.Errorf("the others have not each logged the restart of %v once", m)
			}
		}
		for _, m := range c.members {
			inprocess.Must(c.t, m.stop())
		}
		for _, m := range c.members {
			m.start()
			c.pass(20)
		}
		first, added := c.members[0], c.newMember()
		first.insist("POST", "/v2/members", added.record(), "peerURL")
		c.pass(20)
		c.enlist(added)
		c.recover(c.members...)
		c.pass(5)
		_, err := first.ask("DELETE", "/v2/members/"+first.idOf(added), "", "")
		inprocess.Must(c.t, err)
		c.pass(2)
		_ = added.stop() // it has ended by itself
		c.pass(10)
		if c.logged("removed m4 from the cluster") != 1 {
			c.t.Error("the removal is not in the log")
		}
		c.warned(c.members)
	})
}

func TestAbsentMembersAreWarnedOf(t *testing.T) {
	need.Long(t)
	run(t, usual(3), func(c *cluster) {
		c.logs.TakeAll() // the first write was slow, because it came before the first election
		c.pass(2)
		c.members[2].kill()
		c.pass(20)
		c.warned(c.members[:2], "m1: m3 is gone", "m2: m3 is gone") // the rig cuts m3 off before it ends

		c.members[0].stop()
		c.members[1].stop()
		c.logs.TakeAll()
		c.members[0].start()
		c.pass(310)
		c.warned(c.members, "m1: m2 has been away", "m1: m3 has been away", "m1: no quorum")
	})
}
