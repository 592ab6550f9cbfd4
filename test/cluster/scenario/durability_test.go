//go:build long

package scenario

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/cluster/history"
	"pando/test/harness/cluster/history/clients"
	"pando/test/harness/keys"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

func TestScenario12KillTheLeaderUnderWriters(t *testing.T) {
	c := start(t, 3)
	r := observe(t, c, 0)
	defer r.end()
	r.Work(clients.Load{Clients: 9, Mix: clients.Mix{Put: 1}, Timeout: 2 * time.Second})
	r.acknowledge(500)
	leader := c.AwaitLeader()
	leader.Kill()
	r.acknowledge(500)
	leader.Start()
	r.conclude(history.V2)
	r.judge()
	c.SameTree()
}

// patient is a client that sends one write after another, each to one endpoint after another until one carries it out.
type patient struct {
	members []*cluster.Member
	stop    func()
	longest time.Duration
	failed  int // attempts, of which the client tried the next at another endpoint
	err     error
	count   int
}

// attempt is how long it waits for one endpoint.
const attempt = 2 * et

func startPatient(t testing.TB, members []*cluster.Member) *patient {
	p := &patient{members: members}
	p.stop = server.Repeat(t, 10*time.Millisecond, p.write)
	return p
}

func (p *patient) write(n int) {
	began := time.Now()
	for try := n; p.err == nil; try++ {
		a, err := p.members[try%len(p.members)].Do(attempt, http.MethodPut, keys.Path("/patient"), keys.Form("value", strconv.Itoa(n)))
		if err == nil && a.OK() {
			p.longest = max(p.longest, time.Since(began))
			p.count++
			return
		}
		p.failed++
		if time.Since(began) > cluster.Patience {
			p.err = fmt.Errorf("write %d: %v, %w", n, a, err)
		}
	}
}

func TestScenario13RollingRestart(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	ids := fmt.Sprint(c.Members()[0].List())
	p := startPatient(t, c.Members())
	for _, m := range c.Members() {
		m.Stop()
		m.Start()
	}
	p.stop()
	t.Logf("%d writes, longest %v", p.count, p.longest)
	// etcd can do it in 1.4 s, or need several elections when the next member is stopped before the last one is in touch.
	timing.AtMost(t, "the slowest write", p.longest, by(c, et, 2*rt, 2*rt))
	if p.err != nil {
		t.Error(p.err)
	}
	if now := fmt.Sprint(c.Members()[0].List()); now != ids {
		t.Errorf("the members were %s and are %s", ids, now)
	}
	c.SameTree()
}

func TestScenario14SnapshotForALaggingFollower(t *testing.T) {
	c := start(t, 3, "--snapshot-count", "100")
	leader := c.AwaitLeader()
	follower := c.Without(leader)[0]
	follower.Kill()
	fill(t, leader, "/n", 6500)
	last := leader.MustPut("/last", "1")
	follower.Start()
	t.Logf("caught up %v after it was ready", c.Await("to catch up", cluster.Patience, func() error {
		if a, err := follower.Get("/"); err != nil || a.Index < last.Index {
			return fmt.Errorf("%v, %w", a, err)
		}
		return nil
	}))
	if c.Kind() != cluster.Pando && !strings.Contains(follower.Log(), "recover") {
		t.Error("it caught up without a snapshot")
	}
	for _, m := range []*cluster.Member{leader, follower} {
		back := func(n uint64) *pending {
			p := send(m, "GET", keys.Path("/", "wait", "true", "recursive", "true", "waitIndex", strconv.FormatUint(last.Index-n, 10)))
			<-p.done
			return p
		}
		if p := back(500); p.err != nil || p.answer.Node == nil || p.answer.Node.ModifiedIndex != last.Index-500 {
			t.Errorf("%v: an event 500 back: %v, %v", m, p.answer, p.err)
		}
		if p := back(1500); p.err != nil || p.answer.ErrorCode != 401 {
			t.Errorf("%v: an event 1500 back: %v, %v", m, p.answer, p.err)
		}
	}
	c.SameTree()
}
