//go:build long

package scenario

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/timing"
)

func TestScenario19RemoveAFollower(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	leader := c.AwaitLeader()
	m := c.Without(leader)[0]
	leader.MustPut("/a", "1")
	id := m.ID(leader)
	w := open(t, m, "/a")
	c.Remove(m, leader)
	w.cut(t, short)
	ends := func(why string) {
		t.Helper()
		if err := m.Wait(timing.Limit(2 * short)); err != nil {
			t.Errorf("%s: it ended with %v", why, err)
		}
	}
	ends("removed")
	m.Launch()
	ends("started again")
	c.AddAgain(m, leader)
	if now := m.ID(leader); now == id {
		t.Errorf("added again it has the same id %s", id)
	}
	m.Launch()
	ends("added again, with the old data")
	m.Wipe()
	m.Start()
	m.MustPut("/a", "2")
	c.SameTree()
}

func TestScenario20TheLeaderRemovesItself(t *testing.T) {
	t.Parallel()
	c := startUnhurried(t)
	leader := c.AwaitLeader()
	others := c.Without(leader)
	c.Remove(leader, leader)
	began := time.Now()
	c.Await("another leader", cluster.Patience, func() error {
		r, err := others[0].Request(by(c, timing.Limit(short), short, short), "GET", "/v2/members/leader", "")
		if err != nil && c.Kind() == cluster.Pando {
			t.Errorf("without an answer: %v", err) // as etcd does while it knows a leader that is no member
		}
		if name := others[0].Leader(); err != nil || r.Status != 200 || name == "" || name == leader.Name {
			return fmt.Errorf("%v, %w", r, err)
		}
		return nil
	})
	if c.Kind() == cluster.Pando {
		timing.AtMost(t, "the handover", time.Since(began), longElection/2)
		handedOver(c, others)
	}
	if err := leader.Wait(timing.Limit(2 * short)); err != nil {
		t.Errorf("removed, it ended with %v", err)
	}
	next := c.AwaitLeader(others...)
	next.MustPut("/a", "1")
	c.Remove(c.Without(next)[0], next)
	next.MustPut("/a", "2")

	r, err := next.Request(2*rt, "DELETE", "/v2/members/"+next.ID(next), "")
	if want := by(c, 409, 204, 500); err != nil || r.Status != want {
		t.Fatalf("to remove the last member: %v, %v", r, err)
	}
	if c.Kind() == cluster.Etcd2 {
		if err := next.Wait(timing.Limit(2 * short)); err != nil {
			t.Errorf("removed, the last member ended with %v", err)
		}
		return
	}
	var body struct{ Message string }
	if err := json.Unmarshal(r.Body, &body); err != nil || body.Message == "" {
		t.Errorf("refused without a word: %v", r)
	}
	next.MustPut("/a", "3")
}

func TestScenario22WipedDisk(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	leader := c.AwaitLeader()
	leader.MustPut("/a", "1")
	m := c.Without(leader)[0]
	for _, state := range []string{"new", "existing"} {
		m.Kill()
		m.Wipe()
		m.Launch("--initial-cluster-state", state)
		if err := m.Wait(cluster.Patience); err == nil {
			t.Errorf("state %s: a member that lost its disk took up its old place", state)
		}
	}
	leader.MustPut("/a", "2")
	c.Remove(m, leader)
	m.Wipe()
	c.AddAgain(m, leader)
	m.Start()
	m.MustPut("/a", "3")
	c.SameTree()
}
