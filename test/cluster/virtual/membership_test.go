//go:build long

package virtual

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"pando/test/harness/inprocess"
)

// A new member has no vote before it has caught up, so even a single member keeps its quorum.
func TestClusterWorksBeforeAnAddedMemberStarts(t *testing.T) {
	for _, size := range []int{1, 3} {
		runLed(t, size, func(c *cluster, leader *member, followers []*member) {
			through, added := append(followers, leader)[0], c.newMember()
			through.expect("POST", "/v2/members", added.record(), 201, "")
			leader.put("a", "new")
			leader.expect("GET", "/health", "", 200, "true")
			c.enlist(added)
			c.recover(added)
			added.holds("a", "new")
			listed := fmt.Sprintf(`%q,"peerURLs":[%q],"clientURLs":[%q]`, added.name, added.peerURL(), added.clientURL())
			for _, m := range c.members {
				m.insist("GET", "/v2/members", "", listed)
			}
		})
	}
}

// A new member joins although the first member that it asks has not heard of its addition.
func TestJoinerAsksBeyondALaggingMember(t *testing.T) {
	runLed(t, 3, func(c *cluster, _ *member, _ []*member) {
		lagging, added := c.members[0], c.newMember()
		c.isolate(lagging) // but not from the new member
		c.awaitLeader(c.without(lagging)...).expect("POST", "/v2/members", added.record(), 201, "")
		c.enlist(added)
		c.recover(added)
	})
}

func TestMemberFollowsALeaderThatJoinedWhileItWasAway(t *testing.T) {
	runLed(t, 3, func(c *cluster, leader *member, followers []*member) {
		away := followers[0]
		away.kill()
		added := c.add(away)
		leader.insist("POST", "/v3/maintenance/transfer-leadership", fmt.Sprintf(`{"targetID":%q}`, added.v3ID()), "")
		c.recover(c.members...)
		if c.awaitLeader(c.members...) != added || c.logged(admitted) == 0 {
			c.t.Error("the member has not admitted the new member as its leader")
		}
	})
}

func TestMembershipChangesAtOnce(t *testing.T) {
	runLed(t, 3, func(c *cluster, leader *member, followers []*member) {
		for range 10 {
			added := c.newMember()
			leader.expect("POST", "/v2/members", added.record(), 201, "")
			leader.expect("DELETE", "/v2/members/"+leader.idOf(added), "", 204, "")
		}
		rivals, statuses := []*member{c.newMember(), c.newMember()}, make([]int, 2)
		var asking sync.WaitGroup
		for i, m := range rivals {
			asking.Go(func() { statuses[i], _, _ = followers[0].send(slowest, "POST", "/v2/members", m.record()) })
		}
		asking.Wait()
		leader.put("a", "new")
		for i, m := range rivals {
			want := 409
			if leader.idOf(m) != "" {
				want = 201
			}
			if statuses[i] != want {
				c.t.Errorf("the addition of %v has got %d, but the member list implies %d", m, statuses[i], want)
			}
		}
		if !slices.Contains(statuses, 201) {
			c.t.Error("neither member was added")
		}
	})
}

// A follower is asked for changes while a member is dead. It refuses those that would cost the quorum,
// and shows the others at once.
func TestSafeChanges(t *testing.T) {
	runLed(t, 3, func(c *cluster, leader *member, followers []*member) {
		const members = "/v2/members/"
		dead, m := followers[0], followers[1]
		deadID := m.idOf(dead)
		dead.kill()
		c.members = c.without(dead)
		c.pass(2)
		for _, needed := range c.members {
			m.expect("DELETE", members+m.idOf(needed), "", 409, "remove them first: "+deadID)
		}
		leader.put("a", "1")
		m.expect("POST", members, leader.record(), 409, `{"message":"etcdserver: peerURL exists"}`)
		m.expect("PUT", members+"12345", c.newMember().record(), 404, `{"message":"No such member: 12345"}`)
		m.expect("DELETE", members+deadID, "", 204, "")
		if m.idOf(dead) != "" {
			c.t.Error("the removed member is still listed")
		}
		m.expect("DELETE", members+deadID, "", 410, `{"message":"Member permanently removed: `+deadID+`"}`)
		m.expect("PUT", members+m.idOf(m), m.record(), 204, "")
		m.put("a", "2")
	})
}

// v3ID returns a member's ID as the v3 API writes it.
func (m *member) v3ID() string {
	id, err := strconv.ParseUint(m.idOf(m), 16, 64)
	inprocess.Must(m.c.t, err)
	return fmt.Sprint(id)
}

// All peer URLs change at one follower, the leader's first. The members listen there only after a restart.
func TestFollowerUpdatesAllPeerURLs(t *testing.T) {
	runLed(t, 3, func(c *cluster, leader *member, followers []*member) {
		m, last := followers[0], followers[1]
		leaderID, ownID, lastID := m.idOf(leader), m.idOf(m), last.v3ID()
		for _, c.peerPort = range []string{"2831", "2381"} { // the operator corrects a mistake
			m.expect("PUT", "/v2/members/"+leaderID, leader.record(), 204, "")
		}
		c.pass(30)
		m.expect("PUT", "/v2/members/"+ownID, m.record(), 204, "")
		update := fmt.Sprintf(`{"ID":%q,"peerURLs":[%q]}`, lastID, last.peerURL())
		m.expect("POST", "/v3/cluster/member/update", update, 200, last.peerURL())
		for _, m := range c.members {
			inprocess.Must(c.t, m.stop())
			m.bootstrap = c.bootstrap("new")
		}
	})
}

func TestFollowerRemovesItselfAtOnce(t *testing.T) {
	runLed(t, 5, func(c *cluster, _ *member, followers []*member) {
		remove := func(m *member, method, target, body string, want int) {
			status, text, err := m.send(c.election/2, method, target, body)
			if status != want || strings.Contains(string(text), m.peerURL()) {
				c.t.Errorf("%s %s: got %d %s, %v", method, target, status, text, err)
			}
			c.members = c.without(m)
			c.pass(3)
			if !m.ended() {
				c.t.Errorf("%v still runs", m)
			}
		}
		a, b := followers[0], followers[1]
		remove(a, "DELETE", "/v2/members/"+a.idOf(a), "", 204)
		remove(b, "POST", "/v3/cluster/member/remove", fmt.Sprintf(`{"ID":%q}`, b.v3ID()), 200)
	})
}
