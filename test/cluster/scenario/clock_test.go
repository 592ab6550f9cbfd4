//go:build long

package scenario

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// Clocks that jump. A key expires at the wall-clock time that the member which took the write has fixed; the leader's
// clock decides when that is; and each member shows the remaining TTL by its own.

// settle is the latest that a key is gone which is due by the leader's clock.
const settle = time.Second

// jumpTo sets a member's clock so much ahead.
func jumpTo(m *cluster.Member, ahead time.Duration) { m.Suffer(server.Faults{Clock: ahead}) }

// brief writes a key with a TTL in seconds through a member, and returns the answer's TTL
// and the moment before it was sent.
func brief(t *testing.T, c *cluster.Cluster, m *cluster.Member, key string, ttl int) (shown int64, began time.Time) {
	t.Helper()
	began = time.Now()
	a, err := m.Do(timing.Limit(rt), http.MethodPut, keys.Path(key), keys.Form("value", "1", "ttl", fmt.Sprint(ttl)))
	if err != nil || !a.OK() {
		t.Fatalf("%v: %v, %v", m, a, err)
	}
	return a.Node.TTL, began
}

// shows fails the test unless a member shows a TTL for a key, less the time since began.
func shows(t *testing.T, m *cluster.Member, key string, want int64, began time.Time) {
	t.Helper()
	if err := checkTTL(m, key, want, began); err != nil {
		t.Error(err)
	}
}

// checkTTL is shows for a key that may have expired on a busy machine.
func checkTTL(m *cluster.Member, key string, want int64, began time.Time) error {
	a, err := m.Get(key)
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	if got := a.Node.TTL; !countedDown(got, want, began) {
		return fmt.Errorf("%v shows a TTL of %d for %s, not %d", m, got, key, want)
	}
	return nil
}

// countedDown reports whether a TTL can have gone from want to got since began.
func countedDown(got, want int64, began time.Time) bool {
	return got <= want && got >= want-int64(time.Since(began)/time.Second)
}

// startClocks starts members that keep their leader on a busy machine, because its clock decides.
func startClocks(t *testing.T) (c *cluster.Cluster, leader *cluster.Member, followers []*cluster.Member) {
	t.Helper()
	c = startFaulty(t, 3, "--ttl-grace", "0", "--election-timeout", fmt.Sprint(longElection.Milliseconds()))
	leader = c.AwaitLeader()
	return c, leader, c.Without(leader)
}

// remains fails the test if a key is not there any more before a time has passed since it was written.
func remains(t *testing.T, m *cluster.Member, key string, began time.Time, until time.Duration) {
	t.Helper()
	for time.Since(began) < until {
		if a, err := m.Get(key); err != nil && time.Since(began) < until {
			t.Errorf("%s: after %v: %v, %v", key, time.Since(began), a, err)
			return
		}
		timing.Hold(50 * time.Millisecond)
	}
}

// livesAnHourLonger checks that a key outlasts its TTL, and expires an hour after that. The clocks
// skip most of the hour, and are right afterwards.
func livesAnHourLonger(t *testing.T, c *cluster.Cluster, m *cluster.Member, key string, began time.Time, ttl time.Duration) {
	t.Helper()
	const waited = 4 * time.Second // of the hour: half before the clocks jump, half after
	timing.Hold(ttl + waited/2)
	if _, err := m.Get(key, "quorum", "true"); err != nil {
		t.Errorf("%s after its TTL: %v", key, err)
	}
	for _, each := range c.Members() {
		jumpTo(each, time.Hour-waited)
	}
	remains(t, m, key, began, ttl+waited)
	gone(c, m, key, settle)
	for _, each := range c.Members() {
		jumpTo(each, 0)
	}
}

// Scenarios 31 and 32: the leader's clock jumps ahead.
func TestScenario31And32LeaderAhead(t *testing.T) {
	t.Parallel()
	c, leader, followers := startClocks(t)
	_, began := brief(t, c, leader, "/ttl", 300)
	for _, m := range followers {
		holds(c, m, "/ttl", "1", short)
	}
	jumpTo(leader, 200*time.Second)
	shows(t, leader, "/ttl", 100, began)
	for _, m := range followers {
		shows(t, m, "/ttl", 300, began)
	}
	w := open(t, followers[0], "/ttl")
	jumped := time.Now()
	jumpTo(leader, 400*time.Second)
	if e := w.next(t, short); e.Action != "expire" {
		t.Errorf("told of %+v", e)
	}
	timing.AtMost(t, "expiry after the jump", time.Since(jumped), settle)
	for _, m := range c.Members() {
		gone(c, m, "/ttl", short)
	}
	jumpTo(leader, 0)
	c.SameTree()
}

// Scenario 33: a key that was taken by a leader whose clock was ahead lives that much longer when it is set back.
func TestScenario33LeaderBack(t *testing.T) {
	t.Parallel()
	c, leader, followers := startClocks(t)
	var ttl, shown int64
	var began time.Time
	timing.Outrun(t, 2*time.Second, func(timer *timing.Timer) error {
		jumpTo(leader, time.Hour)
		ttl = timer.Seconds()
		shown, began = brief(t, c, leader, "/ttl", int(ttl))
		jumpTo(leader, 0)
		return timer.Late() // only a write that came too late is repeated, never a check
	})
	if !countedDown(shown, ttl, began) {
		t.Errorf("the answer shows a TTL of %d", shown)
	}
	if err := awaitEverywhere(followers); err != nil {
		t.Fatal(err)
	}
	shows(t, followers[0], "/ttl", 3600+ttl, began)
	livesAnHourLonger(t, c, followers[0], "/ttl", began, time.Duration(ttl)*time.Second)
	c.SameTree()
}

// Scenario 34: a leader whose clock is behind fixes and keeps its own time.
func TestScenario34LeaderBehind(t *testing.T) {
	t.Parallel()
	c, leader, followers := startClocks(t)
	jumpTo(leader, -time.Minute)
	timing.Outrun(t, 2*time.Second, func(ttl *timing.Timer) error {
		_, began := brief(t, c, leader, "/ttl", int(ttl.Seconds()))
		err := errors.Join(awaitEverywhere(followers[:1]),
			checkTTL(followers[0], "/ttl", ttl.Seconds()-60, began), checkTTL(leader, "/ttl", ttl.Seconds(), began))
		if err == nil {
			remains(t, followers[0], "/ttl", began, ttl.Length)
		}
		return err
	})
	gone(c, followers[0], "/ttl", settle)
	jumpTo(leader, 0)
	c.SameTree()
}

// Scenarios 35 and 36: the member that takes the write is a follower whose clock is ahead, or behind.
func TestScenario35And36FollowerTakesTheWrite(t *testing.T) {
	t.Parallel()
	c, leader, followers := startClocks(t)
	jumpTo(followers[0], time.Hour)
	shown, began := brief(t, c, followers[0], "/ahead", 2)
	if !countedDown(shown, 2, began) {
		t.Errorf("the answer shows a TTL of %d", shown)
	}
	holds(c, followers[1], "/ahead", "1", short)
	holds(c, leader, "/ahead", "1", short)
	shows(t, followers[1], "/ahead", 3602, began)
	shows(t, leader, "/ahead", 3602, began)
	livesAnHourLonger(t, c, leader, "/ahead", began, 2*time.Second)

	w := open(t, leader, "/behind")
	jumpTo(followers[0], -195*time.Second)
	if shown, began = brief(t, c, followers[0], "/behind", 100); !countedDown(shown, 100, began) {
		t.Errorf("the answer shows a TTL of %d", shown)
	}
	if e := w.next(t, short); !countedDown(e.Node.TTL, -95, began) {
		t.Errorf("a watch on the leader shows a TTL of %d", e.Node.TTL)
	}
	if e := w.next(t, short); e.Action != "expire" {
		t.Errorf("told of %+v", e)
	}
	jumpTo(followers[0], 0)
	c.SameTree()
}

// Scenario 37: the leader dies, and the clocks of the survivors are ahead. Keys that are due by them stay until the
// grace after the election is over, so that owners who are alive can refresh them; then they go.
func TestScenario37SurvivorsAhead(t *testing.T) {
	t.Parallel()
	timing.Outrun(t, 2*et, func(timer *timing.Timer) error { return survivorsAhead(t, timer) })
}

func survivorsAhead(t *testing.T, timer *timing.Timer) error {
	grace := timer.Length
	c := startFaulty(t, 3, "--ttl-grace", fmt.Sprint(grace.Milliseconds()))
	leader := c.AwaitLeader()
	followers := c.Without(leader)
	_, began := brief(t, c, leader, "/idle", 60)
	brief(t, c, leader, "/alive", 60)
	for _, m := range followers {
		holds(c, m, "/alive", "1", short)
		jumpTo(m, 5*time.Minute)
		shows(t, m, "/idle", -240, began)
	}
	w := open(t, followers[0], "/")
	killed := time.Now()
	timer.Begin()
	leader.Kill()
	next := c.AwaitLeader(followers...)
	elected := time.Now()
	brief(t, c, next, "/alive", 60)
	if err := timer.Late(); err != nil {
		return err
	}
	if e := w.next(t, short); e.Node.Key != "/alive" || e.Action != "set" {
		t.Errorf("told of %+v", e)
	}
	if e := w.next(t, grace+short); e.Node.Key != "/idle" || e.Action != "expire" {
		t.Errorf("told of %+v", e)
	}
	timing.AtMost(t, "expiry after the election", time.Since(elected), grace+settle)
	if took := time.Since(killed); took < grace {
		t.Errorf("it went %v after the leader's end, with a grace of %v", took, grace)
	}
	if next.Value("/alive") == "" {
		t.Error("a key that was refreshed is gone")
	}
	for _, m := range followers {
		jumpTo(m, 0)
	}
	leader.Start()
	next.MustPut("/alive", "without a TTL") // which each member would show by its own clock
	c.SameTree()
	return nil
}

// A clock that is wrong when a member starts changes nothing but TTLs, and another member says so when it is behind.
func TestStartsWithAWrongClock(t *testing.T) {
	t.Parallel()
	c, leader, followers := startClocks(t)
	wrong, observer := followers[0], followers[1]
	for _, ahead := range []time.Duration{24 * time.Hour, -24 * time.Hour} {
		wrong.Kill()
		jumpTo(wrong, ahead)
		wrong.Start()
		for range 20 {
			wrong.MustPut("/a", ahead.String())
		}
		holds(c, leader, "/a", ahead.String(), short)
	}
	observer.Kill() // it looks after 5 s, and then each 30 s
	observer.Start()
	c.Await("a warning about the clock", cluster.Patience, func() error {
		if !strings.Contains(observer.Log(), "the clock of a peer differs") {
			return errors.New("no word of it")
		}
		return nil
	})
	c.SameTree()
}
