//go:build long

package virtual

import (
	"fmt"
	"testing"
)

func TestOnlyFoundersHaveNamesBeforeTheyStart(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		first, late := c.members[0], c.members[2]
		c.foundAgain(first)
		first.insist("GET", "/v2/members", "", late.listedAs(late.name))

		c.note("only the log has the name, as after discovery")
		flags := first.bootstrap
		first.kill()
		first.bootstrap = nil
		c.recover(c.members[:2]...)
		first.expect("POST", "/v3/cluster/member/list", "{}", 200, late.listedAs(late.name))

		c.note("only the flags have the name, because of a snapshot")
		for i := range 30 {
			first.put("a", fmt.Sprint(i))
		}
		first.stop()
		first.bootstrap = flags
		c.recover(c.members[:2]...)
		first.expect("GET", "/v2/members", "", 200, late.listedAs(late.name))
		first.expectNamelessAfterAdding(late)
	})
}

func TestRestoredMembersHaveNamesBeforeTheyStart(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		first, late := c.members[0], c.members[2]
		c.restoreAll()
		c.recover(c.members[:2]...)
		first.expect("GET", "/v2/members", "", 200, late.listedAs(late.name))
		first.expectNamelessAfterAdding(late)
	})
}

func (m *member) listedAs(name string) string {
	return fmt.Sprintf(`"name":%q,"peerURLs":[%q]`, name, m.peerURL())
}

// expectNamelessAfterAdding replaces a founder by a new member at the same address.
func (m *member) expectNamelessAfterAdding(founder *member) {
	m.expect("DELETE", "/v2/members/"+m.idOf(founder), "", 204, "")
	m.expect("POST", "/v2/members", founder.record(), 201, founder.listedAs(""))
	m.insist("GET", "/v2/members", "", founder.listedAs(""))
}
