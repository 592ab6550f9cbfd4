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

	"pando/test/bench/record"
	"pando/test/harness/server/content"
)

const (
	// quietPause lets a cluster fall idle before each timed step.
	quietPause = 4 * time.Millisecond
	// quietBurst is how long one subject is measured before the next. The machine's speed changes within
	// seconds, so only short bursts meet all subjects with the same noise.
	quietBurst = 50 * time.Millisecond
	// lastingTTL keeps a key alive while another subject hangs until its request times out.
	lastingTTL = "&ttl=3600"
)

// quietCluster is three members with no other client.
type quietCluster struct {
	*turn
	leader, follower *caller
	leaderURL        string
	followerURL      string
	step             func()          // of the current load
	took             []time.Duration // by the steps of the current load
}

// quietLoad prepares a step, which is repeated. Each step calls timed once.
type quietLoad struct {
	name    string
	prepare func(*quietCluster) (step func())
}

var quietLoads = []quietLoad{
	{"curl-get", (*quietCluster).curlGet},
	{"curl-swap", (*quietCluster).curlSwap},
	{"poll", (*quietCluster).longPoll},
	{"lock", (*quietCluster).passLock},
	{"v3-watch", (*quietCluster).watchV3},
	{"value", (*quietCluster).longValue},
	{"directory", (*quietCluster).certificates},
}

// quiet measures how long the only client of a cluster waits. Each round has new clusters.
func quiet(b *Bench, ctx context.Context, name string) {
	for round := range b.Form.Rounds {
		b.quietRound(ctx, record.Sample{Measure: name, Round: round}, (*quietCluster).begin, quietLoads)
	}
}

// quietRound runs the clusters of all subjects side by side, and lets them take turns at each load.
// A subject that fails sits out the rest of the round.
func (b *Bench) quietRound(ctx context.Context, sample record.Sample, begin func(*quietCluster), loads []quietLoad) {
	var clusters []*quietCluster
	for _, s := range b.order(sample.Round) {
		q := &quietCluster{turn: b.newTurn(ctx, s)}
		defer q.close()
		clusters = append(clusters, q)
	}
	each := func(part func(*quietCluster)) {
		for _, q := range clusters {
			q.try(func() { part(q) })
		}
	}
	each(begin)
	for _, l := range loads {
		each(func(q *quietCluster) { q.step, q.took = l.prepare(q), nil })
		for spent := time.Duration(0); spent < b.Form.Duration; spent += quietBurst {
			each((*quietCluster).burst)
		}
		each(func(q *quietCluster) { q.kept = q.kept.with(q.latencies().named(l.name)) })
	}
	for _, q := range clusters {
		q.report(sample)
	}
}

// begin starts the cluster, and counts its stale reads.
func (q *quietCluster) begin() {
	members := q.leaderFirst(q.startThree())
	q.leaderURL, q.followerURL = members[0].Endpoint, members[1].Endpoint
	q.leader = newCaller(q.ctx, q.owner, q.leaderURL, nil, false)
	q.follower = newCaller(q.ctx, q.owner, q.followerURL, nil, false)
	q.kept = q.staleReads()
}

// burst repeats the step for quietBurst, and at least once. One step before that does not count, because it
// follows the other subjects' bursts instead of quietPause, and may have to open connections.
func (q *quietCluster) burst() {
	counted := len(q.took)
	q.step()
	q.took = q.took[:counted]

	end := time.Now().Add(quietBurst)
	q.step()
	for time.Now().Before(end) {
		q.step()
	}
}

// latencies are the figures of the current load.
func (q *quietCluster) latencies() figures {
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
	return func() { q.timed(c.request("PUT", "/leader?prevValue=a", "value=a"+lastingTTL)) }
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
	acquire := q.follower.request("PUT", "/lock?prevExist=false", "value=a"+lastingTTL)
	q.check(acquire())
	return func() { q.timed(q.leader.request("DELETE", "/lock?prevValue=a", ""), q.watch("/lock"), acquire) }
}

func (q *quietCluster) watchV3() func() {
	ctx, cancel := context.WithCancel(q.ctx)
	q.Cleanup(cancel)
	// Each wait has its own deadline, so that the time in which another subject hangs does not count.
	defer time.AfterFunc(patience, cancel).Stop()
	writer := content.Connect(q, q.leaderURL)
	events := content.Connect(q, q.followerURL).Watch(ctx, "/watched", clientv3.WithCreatedNotify())
	<-events
	putAndAwait := func() error {
		defer time.AfterFunc(patience, cancel).Stop()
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
