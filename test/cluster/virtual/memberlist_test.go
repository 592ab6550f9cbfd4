//go:build long

package virtual

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"pando/config"
	"pando/test/harness/inprocess"
	"pando/test/harness/timing"
)

// listRoutes are the routes of the client port that list all members.
var listRoutes = [][2]string{{"GET", "/v2/machines"}, {"GET", "/v2/members"}, {"POST", "/v3/cluster/member/list"}}

// lists asks on each route at the same time. Each response has to come within a limit, and to have the
// client URLs of some members. Any goroutine may call lists.
func (m *member) lists(limit time.Duration, want ...*member) {
	var asking sync.WaitGroup
	for _, route := range listRoutes {
		asking.Go(func() { m.listsAt(limit, route[0], route[1], "", want...) })
	}
	asking.Wait()
}

func (m *member) listsAt(limit time.Duration, method, target, body string, want ...*member) {
	status, text, err := m.send(limit, method, target, body)
	if status != http.StatusOK {
		m.c.t.Errorf("%s at %v: %d %s, %v", target, m, status, text, err)
		return
	}
	for _, other := range want {
		if !strings.Contains(string(text), other.clientURL()) {
			m.c.t.Errorf("%s at %v lacks the client URL of %v: %q", target, m, other, text)
		}
	}
}

// atOnce is a few round trips.
const atOnce = 20 * time.Millisecond

// startTogether starts the members that do not run. Each has to list all client URLs at its first request.
//
// The starts are a few round trips apart. With equal ticks, three members would split their votes in one
// run of a hundred, and the second election may come after the list's patience has run out.
func startTogether(c *cluster) {
	var starting, asking sync.WaitGroup
	var started []*member
	for _, m := range c.members {
		if m.process == nil {
			started = append(started, m)
			starting.Go(func() { _ = m.tryStart() }) // lists reports a failure
			timing.Hold(atOnce)
		}
	}
	starting.Wait()
	for _, m := range started {
		asking.Go(func() { m.lists(slowest, c.members...) })
	}
	asking.Wait()
}

// beginnings prepare the members of an empty cluster for a start at which they have no client URLs yet.
var beginnings = map[string]struct {
	setup   setup
	prepare steps
}{
	"single":           {withFlags, steps{plan(1)}},
	"founders":         {withFlags, steps{plan(3)}},
	"discovery":        {withFlags, steps{planDiscovery}},
	"added":            {withFlags, steps{foundAlone, announceOne}},
	"init":             {withInit, steps{plan(1), func(c *cluster) { c.members[0].bootstrap = []string{"--init"} }}},
	"join":             {withInit, steps{foundAlone, announceOne}},
	"restored":         {withFlags, steps{foundAlone, (*cluster).restoreAll}},
	"restored-three":   {withFlags, steps{plan(3), startAll, (*cluster).restoreAll}},
	"restored-to-init": {withInit, steps{foundAlone, (*cluster).restoreAll}},
	"forced-founder":   {withFlags, steps{plan(3), forceLoneFounder}},
}

func plan(size int) func(*cluster) { return func(c *cluster) { c.founders(size) } }

// forceLoneFounder gives up the other founders, which have never started.
func forceLoneFounder(c *cluster) {
	first := c.members[0]
	first.start()
	c.pass(1)
	inprocess.Must(c.t, first.kill())
	c.members, first.bootstrap = c.members[:1], append(first.bootstrap, "--force-new-cluster")
}

func TestFirstMemberListHasClientURLs(t *testing.T) {
	for name, b := range beginnings {
		t.Run(name, func(t *testing.T) {
			run(t, b.setup.options(), func(c *cluster) {
				b.prepare.play(c)
				startTogether(c)
			})
		})
	}
}

// Requests arrive throughout the first election, also between the records of two founders.
func TestNoMomentHasAPartialMemberList(t *testing.T) {
	run(t, withFlags.options(), func(c *cluster) {
		c.network.Delay(10 * time.Millisecond)
		c.heal(c.founders(3)...)
		var asking sync.WaitGroup
		defer asking.Wait()
		c.pass(0.9)
		for range 140 {
			for _, m := range c.members {
				asking.Go(func() { m.listsAt(slowest, "GET", "/v2/machines", "", c.members...) })
			}
			c.pass(0.01)
		}
	})
}

// The responses to v3's changes have the member list too.
func TestFirstChangeOfMembersListsClientURLs(t *testing.T) {
	run(t, withFlags.options(), func(c *cluster) {
		c.heal(c.founders(3)...)
		slow := c.members[2]
		c.narrow(slowRate, slow)
		body := fmt.Sprintf(`{"ID":"%d","peerURLs":[%q]}`, config.MemberID([]string{slow.peerURL()}, "etcd-cluster"), slow.peerURL())
		c.members[0].listsAt(slowest, "POST", "/v3/cluster/member/update", body, c.members...)
	})
}

func TestFounderWithoutAQuorumListsTheMembers(t *testing.T) {
	const wait = 1500 * time.Millisecond // many clients give up after 2 s
	for _, election := range []time.Duration{time.Second, 50 * time.Second} {
		t.Run(election.String(), func(t *testing.T) {
			run(t, options{election: election}, func(c *cluster) {
				first := c.founders(3)[0]
				first.start()
				first.listsAt(atOnce, "GET", "/version", "")
				first.listsAt(atOnce, "GET", "/livez", "")
				peerPort := http.Client{Transport: c.client.Transport, Timeout: atOnce}
				resp, err := peerPort.Get(first.peerURL() + "/members")
				inprocess.Must(c.t, err)
				resp.Body.Close()

				first.lists(wait + atOnce)
				first.lists(atOnce)
			})
		})
	}
}

// The founders are connected, but their first election is far away.
func TestSlowElectionDelaysTheMemberListFourSeconds(t *testing.T) {
	run(t, options{election: 50 * time.Second}, func(c *cluster) {
		founders := c.founders(3)
		founders[0].start()
		founders[1].start()
		founders[0].lists(4*time.Second + atOnce)
		founders[0].lists(atOnce)
	})
}

// The first founder is alone when the request arrives.
func TestFoundersASecondApartListClientURLs(t *testing.T) {
	run(t, withFlags.options(), func(c *cluster) {
		founders := c.founders(3)
		founders[0].start()
		var asking sync.WaitGroup
		defer asking.Wait()
		asking.Go(func() { founders[0].lists(slowest, founders...) })
		c.pass(1.2)
		c.heal(founders[1:]...)
	})
}

// Pando's own client would give up before a founder does.
func TestImpatientClientGetsTheMemberList(t *testing.T) {
	run(t, withFlags.options(), func(c *cluster) {
		first := c.founders(3)[0]
		first.start()
		r, err := http.NewRequest("GET", first.clientURL()+"/v2/members", nil)
		inprocess.Must(c.t, err)
		r.Header.Set("X-Pando-Patience", "0.5s")
		impatient := http.Client{Transport: c.client.Transport, Timeout: time.Second}
		resp, err := impatient.Do(r)
		inprocess.Must(c.t, err)
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			c.t.Error(resp.Status)
		}
	})
}

// The request comes when the first founder no longer waits for an election, and the election is just over.
func TestLateElectionListsClientURLs(t *testing.T) {
	run(t, withFlags.options(), func(c *cluster) {
		first := c.founders(3)[0]
		c.network.Delay(10 * time.Millisecond)
		first.start()
		c.pass(5)
		c.heal(c.members...)
		first.expect("GET", "/v2/keys/", "", 200, "") // it waits until keys are served, as a gRPC connection does
		first.lists(slowest, c.members...)
	})
}

// A client's first request takes no longer than its first write, or it might time out where that write did not.
func TestAbsentFounderDelaysNoMemberList(t *testing.T) {
	run(t, withFlags.options(), func(c *cluster) {
		running := c.founders(3)[:2]
		c.heal(running...)
		running[0].put("a", "1")
		running[0].lists(c.election/10, running...)
	})
}

// The list has a member that has never started.
func TestRestartedMemberListsTheMembersAtOnce(t *testing.T) {
	run(t, usual(3), func(c *cluster) {
		first := c.members[0]
		c.pass(3)
		steps{announceOne, killAll}.play(c)
		first.start()
		first.lists(atOnce, c.members[1:3]...)
		first.restart("--force-new-cluster")
		first.lists(atOnce)
	})
}

// A client must not keep the list of a member that stops, and must not delay that stop.
func TestStopEndsTheWaitForTheMemberList(t *testing.T) {
	run(t, withFlags.options(), func(c *cluster) {
		first := c.founders(3)[0]
		first.start()
		var asking sync.WaitGroup
		for _, route := range listRoutes {
			asking.Go(func() {
				status, text, err := first.send(c.election, route[0], route[1], "")
				if status == http.StatusOK || errors.Is(err, context.DeadlineExceeded) {
					c.t.Errorf("%s: %d %s, %v", route[1], status, text, err)
				}
			})
		}
		c.pass(0.5)
		inprocess.Must(c.t, first.process.Close())
		asking.Wait()
		first.process = nil
	})
}
