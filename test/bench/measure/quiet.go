package measure

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/server/content"
)

// quietPause lets a cluster fall idle before each timed step.
const quietPause = 4 * time.Millisecond

// quietCluster is three members with no other client.
type quietCluster struct {
	*turn
	leader, follower *caller
	leaderURL        string
	followerURL      string
	took             []time.Duration // by the steps of the current load
}

// quietLoads return a step, which is repeated. Each step calls timed once.
var quietLoads = []struct {
	name    string
	prepare func(*quietCluster) (step func())
}{
	{"curl-get", (*quietCluster).curlGet},
	{"curl-swap", (*quietCluster).curlSwap},
	{"poll", (*quietCluster).longPoll},
	{"lock", (*quietCluster).passLock},
	{"v3-watch", (*quietCluster).watchV3},
	{"value", (*quietCluster).longValue},
	{"directory", (*quietCluster).certificates},
}

// quiet measures how long the only client of a cluster waits.
func quiet(b *Bench, ctx context.Context, name string) {
	b.inTurns(ctx, name, 0, b.Form.Rounds, func(t *turn) figures {
		members := t.leaderFirst(t.startThree())
		q := &quietCluster{turn: t, leaderURL: members[0].Endpoint, followerURL: members[1].Endpoint}
		q.leader = newCaller(t.ctx, t.owner, q.leaderURL, nil, false)
		q.follower = newCaller(t.ctx, t.owner, q.followerURL, nil, false)
		t.kept = q.staleReads()
		for _, l := range quietLoads {
			t.kept = t.kept.with(q.repeat(l.prepare(q)).named(l.name))
		}
		return t.kept
	})
}

// repeat repeats a step for the usual duration. The first step only opens the connections.
func (q *quietCluster) repeat(step func()) figures {
	step()
	q.took = nil
	for end := time.Now().Add(q.bench.Form.Duration); time.Now().Before(end); {
		step()
	}
	slices.Sort(q.took)
	at := func(percent int) float64 { return float64(q.took[len(q.took)*percent/100].Microseconds()) }
	return figures{values: map[string]float64{"p50-us": at(50), "p99-us": at(99)}}
}

// timed notes how long the requests take together.
func (q *quietCluster) timed(requests ...func() error) {
	pause(q.ctx, quietPause)
	began := time.Now()
	for _, request := range requests {
		q.check(request())
	}
	q.took = append(q.took, time.Since(began))
}

// rereading writes a key, and returns a step that reads it.
func (q *quietCluster) rereading(c *caller, form string) func() {
	q.check(c.request("PUT", "/key", form)())
	return func() { q.timed(c.request("GET", "/key", "")) }
}

func (q *quietCluster) curl() *caller { return newCaller(q.ctx, q.owner, q.followerURL, nil, true) }

func (q *quietCluster) curlGet() func() { return q.rereading(q.curl(), smallForm) }

func (q *quietCluster) longValue() func() { return q.rereading(q.follower, formOf(1_000_000)) }

func (q *quietCluster) curlSwap() func() {
	c := q.curl()
	q.check(c.request("PUT", "/leader", "value=a")())
	return func() { q.timed(c.request("PUT", "/leader?prevValue=a", "value=a&ttl=30")) }
}

func (q *quietCluster) certificates() func() {
	line := strings.Repeat("MIIF", 16) + "\n"
	q.check(q.follower.fill(1000, "value="+url.QueryEscape(strings.Repeat(line, 4000/len(line)))))
	return func() { q.timed(q.follower.request("GET", "/dir?recursive=true", "")) }
}

// watch begins a long poll at the follower, and returns a function that waits for the event.
func (q *quietCluster) watch(key string) func() error {
	response, err := q.follower.open("GET", key+"?wait=true", "")
	q.check(err)
	return func() error {
		defer response.Body.Close()
		event, err := io.ReadAll(response.Body)
		if err == nil && !strings.Contains(string(event), key) {
			return fmt.Errorf("the watch has ended with %q", event)
		}
		return err
	}
}

func (q *quietCluster) longPoll() func() {
	return func() { q.timed(q.leader.request("PUT", "/watched", smallForm), q.watch("/watched")) }
}

// passLock times a lock from its release at the leader until a waiter at the follower holds it.
func (q *quietCluster) passLock() func() {
	acquire := q.follower.request("PUT", "/lock?prevExist=false", "value=a&ttl=30")
	q.check(acquire())
	return func() { q.timed(q.leader.request("DELETE", "/lock?prevValue=a", ""), q.watch("/lock"), acquire) }
}

func (q *quietCluster) watchV3() func() {
	ctx, cancel := context.WithTimeout(q.ctx, patience)
	q.Cleanup(cancel)
	writer := content.Connect(q, q.leaderURL)
	events := content.Connect(q, q.followerURL).Watch(ctx, "/watched", clientv3.WithCreatedNotify())
	<-events
	putAndAwait := func() error {
		if _, err := writer.Put(ctx, "/watched", memberRecord); err != nil {
			return err
		}
		if got := <-events; len(got.Events) != 1 {
			return fmt.Errorf("the watch has %d events: %v", len(got.Events), got.Err())
		}
		return nil
	}
	return func() { q.timed(putAndAwait) }
}

// staleReads counts the plain reads at the follower that miss a write which the leader has
// acknowledged a millisecond earlier.
func (q *quietCluster) staleReads() figures {
	q.check(q.follower.request("PUT", "/key", smallForm)())
	var reads, stale float64
	for end := time.Now().Add(q.bench.Form.Duration); time.Now().Before(end); reads++ {
		pause(q.ctx, quietPause)
		written, err := q.leader.call("PUT", "/key", smallForm)
		q.check(err)
		pause(q.ctx, time.Millisecond)
		read, err := q.follower.call("GET", "/key", "")
		q.check(err)
		if read.Get("X-Etcd-Index") != written.Get("X-Etcd-Index") {
			stale++
		}
	}
	return figures{values: map[string]float64{"stale-percent": 100 * stale / reads}}
}
