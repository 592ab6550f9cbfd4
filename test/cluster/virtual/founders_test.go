package virtual

import (
	"fmt"
	"testing"
)

func TestOnlyFoundersHaveNamesBeforeTheyStart(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		first, late := c.members[0], c.members[2]
		named := func(name string) string { return fmt.Sprintf(`"name":%q,"peerURLs":[%q]`, name, late.peerURL()) }
		c.foundAgain(first)
		first.insist("GET", "/v2/members", "", named(late.name))

		c.note("only the log has the name, as after discovery")
		flags := first.bootstrap
		first.kill()
		first.bootstrap = nil
		c.recover(c.members[:2]...)
		first.expect("POST", "/v3/cluster/member/list", "{}", 200, named(late.name))

		c.note("only the flags have the name, because of a snapshot")
		for i := range 30 {
			first.put("a", fmt.Sprint(i))
		}
		first.stop()
		first.bootstrap = flags
		c.recover(c.members[:2]...)
		first.expect("GET", "/v2/members", "", 200, named(late.name))

		first.expect("DELETE", "/v2/members/"+first.idOf(late), "", 204, "")
		first.expect("POST", "/v2/members", late.record(), 201, named(""))
		first.insist("GET", "/v2/members", "", named(""))
	})
}
