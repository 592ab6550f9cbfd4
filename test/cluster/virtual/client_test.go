//go:build long

package virtual

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pando/internal/wait"
	"pando/test/harness/inprocess"
	"pando/test/harness/keys"
	harness "pando/test/harness/server"
)

// slowest is the longest time that any response may take: a second more than the request timeout.
const slowest = 8 * time.Second

// runLed is run for a story that begins under a settled leader, with the key a set to "old".
func runLed(t *testing.T, size int, story func(c *cluster, leader *member, followers []*member)) {
	run(t, usual(size), func(c *cluster) {
		c.members[0].put("a", "old")
		c.pass(5)
		leader := c.awaitLeader(c.members...)
		story(c, leader, c.without(leader))
		c.compare()
	})
}

// kept is the path of a key that compare covers.
func kept(key string) string { return "/v2/keys/kept/" + key }

// expect sends a request once. The response has to have a status, and to contain a text. Any
// goroutine may call expect.
func (m *member) expect(method, target, body string, status int, want string) {
	m.c.t.Helper()
	got, text, err := m.send(slowest, method, target, body)
	if err != nil || got != status || !strings.Contains(string(text), want) {
		m.c.t.Errorf("%s %s at %v: got %d %s, %v; want %d %s", method, target, m, got, text, err, status, want)
	}
}

// put has to succeed at the first attempt. It returns the index of the write.
func (m *member) put(key, value string) uint64 {
	m.c.t.Helper()
	_, text, err := m.send(slowest, "PUT", kept(key)+"?value="+value, "")
	var e keys.Event
	if err != nil || json.Unmarshal(text, &e) != nil || e.Node == nil {
		m.c.t.Fatalf("writing %s at %v: %s, %v", key, m, text, err)
	}
	return e.Node.ModifiedIndex
}

// holds expects a value in a plain read.
func (m *member) holds(key, value string) {
	m.c.t.Helper()
	m.expect("GET", kept(key), "", 200, fmt.Sprintf(`"value":%q`, value))
}

// timesOut expects the response to a request for which there is no quorum.
func (m *member) timesOut(method, target string) {
	m.c.t.Helper()
	m.expect(method, target, "", 500, `"errorCode":300`)
}

// awaitLeader waits until some members agree on one of them as their leader.
func (c *cluster) awaitLeader(among ...*member) (leader *member) {
	c.t.Helper()
	c.await("a leader", func() error {
		var named []string
		for _, m := range among {
			text, _ := m.ask("GET", "/v2/members/leader", "", "") // a failure names nobody
			named = append(named, string(text))
		}
		i := slices.IndexFunc(among, func(m *member) bool { return strings.Contains(named[0], m.peerURL()) })
		if i < 0 || len(slices.Compact(named)) > 1 {
			return fmt.Errorf("the members name %q", named)
		}
		leader = among[i]
		return nil
	})
	return leader
}

// loseLeader gives members four election timeouts to report that they have no leader.
func (c *cluster) loseLeader(members ...*member) {
	c.t.Helper()
	c.pass(4)
	for _, m := range members {
		m.expect("GET", "/v2/members/leader", "", 503, "")
		m.expect("GET", "/health", "", 503, "false")
	}
}

func (m *member) term() float64 {
	term, err := harness.ParseMetric(string(m.insist("GET", "/metrics", "", "")), "pando_raft_term")
	inprocess.Must(m.c.t, err)
	return term
}

// probe writes and reads at some members during a fault, without waiting for earlier responses. Each
// request has to succeed within a limit.
func (c *cluster) probe(members []*member, limit time.Duration, fault func()) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(c.t.Context())
	defer stop()
	try := func(m *member, method, target string) {
		status, text, err := m.send(limit, method, target, "")
		if err != nil || status > http.StatusCreated {
			c.t.Errorf("%s %s at %v: %d %s, %v", method, target, m, status, text, err)
		}
	}
	for _, m := range members {
		running.Go(func() {
			for wait.Sleep(ctx, c.election/5) {
				running.Go(func() { try(m, "PUT", kept(m.name)) })
				try(m, "GET", "/v2/keys/")
			}
		})
	}
	c.pass(0.4) // so the fault begins together with a write
	fault()
	c.pass(1)
}

// watch is a stream of the events of one key. It ends with its member at the latest.
type watch struct {
	t      *testing.T
	events *json.Decoder
}

func (m *member) watch(key string) watch {
	client := http.Client{Transport: m.c.client.Transport, Timeout: patience * m.c.election}
	r, err := client.Get(m.clientURL() + kept(key) + "?wait=true&stream=true")
	inprocess.Must(m.c.t, err)
	m.c.t.Cleanup(func() { r.Body.Close() })
	return watch{m.c.t, json.NewDecoder(r.Body)}
}

// next waits for the next event, which has to have an action and a value. It returns the event's index.
func (w watch) next(action, value string) uint64 {
	w.t.Helper()
	var e keys.Event
	inprocess.Must(w.t, w.events.Decode(&e))
	if e.Action != action || e.Node.Value != value {
		w.t.Fatalf("got the event %s %+v, want %s %q", e.Action, e.Node, action, value)
	}
	return e.Node.ModifiedIndex
}

// afterRestart returns a stand-in that has the client URL of the member's next start.
func (m *member) afterRestart() *member {
	return &member{c: m.c, name: m.name, ip: m.ip, starts: m.starts + 1}
}
