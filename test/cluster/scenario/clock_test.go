//go:build long

package scenario

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// Scenarios 31 to 37: clocks that are wrong or jump. Unlike etcd's, Pando's TTLs keep their length.

const (
	day  = 24 * time.Hour
	year = 365 * day
	// early and late bound the end of a key, the latter with an election in between.
	early, late = time.Second, 5 * time.Second
)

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

// shows fails the test unless a member comes to show a TTL for a key, less the time since began.
func shows(c *cluster.Cluster, m *cluster.Member, key string, ttl int64, began time.Time) {
	c.Await("the TTL of "+key, cluster.Patience, func() error {
		a, err := m.Get(key)
		least := ttl - int64((time.Since(began)+early)/time.Second)
		if err == nil && (a.Node.TTL < least || a.Node.TTL > ttl+1) {
			return fmt.Errorf("%v shows %d", m, a.Node.TTL)
		}
		return err
	})
}

// lock is a key that clients take and never release.
type lock struct {
	t     *testing.T
	c     *cluster.Cluster
	key   string
	taken time.Time // when the request of its last holder was sent
}

const lockTTL = 3 * time.Second

// take waits until a client of a member gets the lock. The last holder's time has to be over then.
func (l *lock) take(m *cluster.Member) {
	l.t.Helper()
	var sent time.Time
	form := keys.Form("value", m.Name, "prevExist", "false", "ttl", fmt.Sprint(lockTTL.Seconds()))
	waited := l.c.Await("the lock "+l.key, cluster.Patience, func() error {
		sent = time.Now()
		a, err := m.Do(timing.Limit(rt), http.MethodPut, keys.Path(l.key), form)
		if err == nil && !a.OK() {
			timing.Hold(50 * time.Millisecond)
			return errors.New(a.String())
		}
		return err
	})
	if held := time.Since(l.taken); held < lockTTL-early {
		l.t.Fatalf("%v has given %s to a second holder after %v", m, l.key, held)
	}
	timing.AtMost(l.t, "the wait for the lock", waited, lockTTL+late)
	l.taken = sent
}

func TestOneWrongClockChangesNoTTL(t *testing.T) {
	t.Parallel()
	for _, by := range []time.Duration{time.Minute, -time.Minute, day, -day, 50 * year, -50 * year} {
		t.Run(by.String(), func(t *testing.T) {
			t.Parallel()
			c := startFaulty(t, 3, "--ttl-grace", "0")
			right := c.AwaitLeader()
			wrong, l := c.Without(right)[0], lock{t: t, c: c, key: "/lock"}
			_, began := brief(t, c, right, "/long", 3000)

			jumpTo(wrong, by) // a follower
			l.take(wrong)
			l.take(right)

			wrong.Kill() // it restarts, and leads at once
			wrong.Start()
			c.MoveLeader(wrong)
			l.take(wrong)

			jumpTo(wrong, -by) // the leader, while only one other clock is left
			right.Kill()
			l.take(wrong)

			right.Start()
			wrong.Kill()
			l.take(right)
			wrong.Start()
			for _, m := range c.Members() {
				shows(c, m, "/long", 3000, began)
			}
		})
	}
}

func TestEveryKindOfWriteUsesTheAgreedTime(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Faults: true, Steady: true})
	leader := c.AwaitLeader()
	wrong := c.Without(leader)[0]
	send := func(method, target, body string) {
		c.Await(target, cluster.Patience, func() error {
			r, err := wrong.Request(timing.Limit(rt), method, target, body)
			if err == nil && r.Status >= 300 {
				return errors.New(r.String())
			}
			return err
		})
	}
	send("PUT", "/v2/shares/shared", "")
	wrong.MustPut("/refreshed", "1")
	for i, write := range []struct{ key, method, target, body string }{
		{"/refreshed", "PUT", "/v2/keys/refreshed?refresh=true&ttl=600", ""},
		{"/dir", "PUT", "/v2/keys/dir?dir=true&ttl=600", ""},
		{"/shared/a", "PUT", "/v2/keys/shared/a?value=1&ttl=600", ""},
		{"/txn", "POST", "/v2/txn", `{"ops":[{"method":"PUT","key":"/txn","value":1,"ttl":600}]}`},
	} {
		began := time.Now()
		jumpTo(wrong, -time.Duration(i+1)*day)
		send(write.method, write.target, write.body)
		shows(c, leader, write.key, 600, began)
		shows(c, wrong, write.key, 600, began)
	}
}

// A founder whose clock was never set is alone at first, so the cluster begins with its time. Two
// right clocks then outvote it, although a key has a TTL all along.
func TestFounderWithAWrongClock(t *testing.T) {
	t.Parallel()
	c := startFaulty(t, 1)
	founder, l := c.AwaitLeader(), lock{t: t, c: c, key: "/lock"}
	jumpTo(founder, -50*year)
	brief(t, c, founder, "/long", 3000)
	for range 2 {
		c.Add(founder).Start()
	}
	awaitSeconds(c, founder, "pando_clock_difference_seconds", -50*year)
	awaitRightTime(c, c.Without(founder))
	for _, m := range c.Members() {
		l.take(m)
	}
}

// All machines boot with clocks that are ahead, and NTP sets them while a key has a TTL. A lock from
// after that keeps its length over a restart of all members.
func TestCorrectedClocksAndALaterRestart(t *testing.T) {
	t.Parallel()
	c := startFaulty(t, 3)
	all := c.Members()
	restartWith := func(ahead time.Duration) {
		for _, m := range all {
			m.Kill()
			jumpTo(m, ahead)
		}
		c.StartAll()
	}
	restartWith(2 * time.Hour)
	brief(t, c, c.AwaitLeader(), "/lease", 86400)
	for _, m := range all {
		jumpTo(m, 0)
	}
	awaitRightTime(c, all)
	c.Await("the warning", cluster.Patience, func() error {
		for _, m := range all {
			if strings.Contains(m.Log(), "the cluster's time has stepped") {
				return nil
			}
		}
		return errors.New("no member has logged the step")
	})

	_, began := brief(t, c, c.AwaitLeader(), "/lock", 600)
	restartWith(0)
	for _, m := range all {
		shows(c, m, "/lock", 600, began)
	}
}

// awaitRightTime waits until the cluster's time is that of some members' clocks.
func awaitRightTime(c *cluster.Cluster, members []*cluster.Member) {
	for _, m := range members {
		awaitSeconds(c, m, "pando_clock_difference_seconds", 0)
	}
}

// Two clocks that agree are enough after all members have restarted.
func TestWrongClockIsReportedAfterAllRestart(t *testing.T) {
	t.Parallel()
	c := startFaulty(t, 3)
	wrong := c.AwaitLeader()
	observer, id := c.Without(wrong)[0], wrong.ID(wrong)
	_, began := brief(t, c, wrong, "/long", 3000)
	for _, m := range c.Members() {
		holds(c, m, "/long", "1", short)
	}
	c.KillAll()
	jumpTo(wrong, day)
	c.StartAll()
	awaitSeconds(c, wrong, "pando_clock_difference_seconds", day)
	awaitSeconds(c, observer, `pando_peer_clock_difference_seconds{peer="`+id+`"}`, day)
	observer.AwaitLog("the clock of a peer differs")
	wrong.AwaitLog("this member's clock differs from the cluster's time")
	shows(c, wrong, "/long", 3000, began)
}

// awaitSeconds waits until a metric is near a value.
func awaitSeconds(c *cluster.Cluster, m *cluster.Member, metric string, want time.Duration) {
	c.Await(metric, 3*cluster.Patience, func() error {
		timing.Hold(200 * time.Millisecond)
		r, err := m.Request(timing.Limit(rt), http.MethodGet, "/metrics", "")
		if err != nil {
			return err
		}
		got, err := server.ParseMetric(string(r.Body), metric)
		if err == nil && math.Abs(got-want.Seconds()) > 2 {
			return fmt.Errorf("it is %v", got)
		}
		return err
	})
}

// Keys that are due stay for the grace after an election, so that their owners can refresh them.
func TestGraceAfterAnElection(t *testing.T) {
	t.Parallel()
	const grace = 2 * lockTTL
	c := startFaulty(t, 3, "--ttl-grace", fmt.Sprint(grace.Milliseconds()))
	timing.Outrun(t, lockTTL, func(ttl *timing.Timer) error {
		leader := c.AwaitLeader()
		survivor := c.Without(leader)[0]
		_, began := brief(t, c, survivor, "/idle", int(ttl.Seconds()))
		leader.Kill()
		defer leader.Start()
		if err := ttl.Late(); err != nil {
			return err
		}
		gone(c, survivor, "/idle", ttl.Length+grace+late)
		if took := time.Since(began); took < grace {
			t.Errorf("the key went after %v, with a grace of %v", took, grace)
		}
		return nil
	})
}
