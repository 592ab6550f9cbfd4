package virtual

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"pando/test/harness/inprocess"
	"pando/test/harness/need"
)

// response is what a patient client gets.
type response struct {
	status int
	broken bool // the connection has ended before the body
	waited bool // for an election timeout or longer
}

func (m *member) responds(agent, method, target string, want response) {
	m.c.t.Helper()
	r, err := http.NewRequest(method, m.clientURL()+target, nil)
	inprocess.Must(m.c.t, err)
	r.Header.Set("User-Agent", agent)
	timeout := time.NewTimer(m.c.election)
	resp, err := m.c.client.Do(r)
	inprocess.Must(m.c.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	got := response{status: resp.StatusCode, broken: err != nil}
	select {
	case <-timeout.C:
		got.waited = true
	default:
	}
	if got != want {
		m.c.t.Errorf("%s %s by %s at %v: got %+v, want %+v: %s", method, target, agent, m, got, want, body)
	}
}

func TestMemberThatIsFarBehindSendsClientsAway(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		m := c.members[2] // its URL would be the last
		c.leaveBehind(30, m)
		c.narrow(slowRate/10, m)
		m.start()
		m.responds("curl", "PUT", "/v2/keys/refused", response{status: 503, waited: true})
		c.pass(3)
		for _, target := range []string{"/v2/keys/kept", "/v2/keys/kept?wait=true", "/v2/raw/large/0", "/v2/auth/users"} {
			m.responds("curl", "GET", target, response{status: 503})
			m.responds("python-urllib3/1.26", "GET", target, response{status: 503, broken: true})
		}
		m.responds("Patroni/3.0", "POST", "/v3/lease/leases", response{status: 503, broken: true})
		m.responds("Patroni/3.0", "GET", "/health", response{status: 503})
		m.responds("curl", "GET", "/livez", response{status: 200})
		if list := m.insist("GET", "/v2/machines", "", "http"); strings.Contains(strings.Fields(string(list))[2], m.ip) {
			c.t.Errorf("the leader is not last in %s", list)
		}
		c.narrow(0, m)
		m.host.Reset()
		c.compare()
		m.responds("curl", "GET", "/v2/keys/refused?quorum=true", response{status: 404})
	})
}

func TestJoinerShowsNoEmptyMemberList(t *testing.T) {
	run(t, usual(1), func(c *cluster) {
		first, added := c.members[0], c.newMember()
		first.setTimers() // with v3 in use, a joiner gets a snapshot
		c.leaveBehind(30)
		first.insist("POST", "/v2/members", added.record(), "peerURL")
		c.enlist(added)
		c.narrow(slowRate/10, added)
		added.start()
		added.responds("curl", "POST", "/v3/cluster/member/list", response{status: 503, waited: true})
	})
}

// The first member has run for long when the others come. That is no reason to refuse its clients.
func TestLateElectionFailsNoRequest(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		first := c.members[0]
		c.foundAgain(first)
		c.pass(20)
		first.responds("Patroni/3.0", "GET", "/v2/members", response{status: 200})
		first.responds("Patroni/3.0", "POST", "/v3/cluster/member/list", response{status: 200})
		first.responds("Patroni/3.0", "PUT", "/v2/keys/k", response{status: 500, waited: true})
		c.heal(c.members...)
		c.await("a write", func() error {
			err := first.write()
			if err != nil && strings.Contains(err.Error(), "Service Unavailable") {
				c.t.Error(err)
			}
			return err
		})
	})
}

// The first founder has raised its term in vain campaigns, and the others have begun without it.
func TestEarlyFounderJoinsALeaderOfALowerTerm(t *testing.T) {
	need.Long(t)
	run(t, usual(3), func(c *cluster) {
		first := c.members[0]
		c.isolate(first)
		c.emptyDisks(c.members...)
		c.written = nil
		c.recover(c.without(first)...)
		c.pass(20)
		inprocess.Must(c.t, first.kill()) // or its last request for a vote would still arrive
		c.compare()
	})
}

func TestOnlyPlainReadsWorkWithoutAQuorum(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		for _, m := range c.members {
			inprocess.Must(c.t, m.kill())
		}
		alone := c.members[0]
		alone.start()
		alone.responds("python-urllib3/1.26", "GET", "/v2/keys/kept", response{status: 200, waited: true})
		alone.responds("curl", "HEAD", "/v2/keys/kept", response{status: 200})
		alone.responds("curl", "HEAD", "/v2/keys/kept?quorum=true", response{status: 500, waited: true})
	})
}

// A founder that starts late is as blank as an emptied member, but a majority may need its vote.
func TestLateFounderVotesBeforeItHasCaughtUp(t *testing.T) {
	need.Long(t)
	run(t, usual(3), func(c *cluster) {
		late, survivor, lost := c.members[0], c.members[1], c.members[2]
		c.foundAgain()
		c.recover(survivor, lost)
		survivor.setTimers() // the first v3 write gives the absent member a record
		const size = 400_000 // an append has no room for two such values
		for range 4 {
			survivor.insist("PUT", "/v2/raw/large", strings.Repeat("v", size), `"set"`)
		}
		c.pass(5)
		c.narrow(size, late)
		late.start()
		late.awaitFirstEntries()
		for _, m := range c.members {
			inprocess.Must(c.t, m.kill())
		}
		c.narrow(0, late)
		late.start()
		c.pass(5)
		late.responds("curl", "HEAD", "/v2/keys/large", response{status: 500, waited: true}) // it has never caught up
		c.recover(c.without(lost)...)
		c.compare()
	})
}

// Two members have lost their disks, and all restart halfway through the catch-up.
func TestOnlySurvivorIsElectedAgain(t *testing.T) {
	need.Long(t)
	run(t, usual(3), func(c *cluster) {
		emptied := c.members[1:]
		c.leaveBehind(25)
		c.pass(5)
		c.emptyDisks(emptied...)
		c.narrow(slowRate, emptied...)
		c.heal(c.members...)
		emptied[0].awaitFirstEntries()
		for _, m := range c.members {
			inprocess.Must(c.t, m.kill())
		}
		c.narrow(0, emptied...)
		c.compare()
	})
}
