//go:build long

package law

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"pando/internal/wait"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

const (
	turnsPerRun     = 120
	requestsPerTurn = 60
	maxStreams      = 100      // that stay open; the oldest one is closed first
	maxKeys         = 100      // in both APIs, before root clears the tree
	padding         = 16 << 10 // bytes in each value, to make the streams that are not read fall behind
)

func TestLaw(t *testing.T) {
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("PANDO_TEST_LAW_TIME"), "0"))
	must.Succeed(t, err)
	end := time.Now().Add(duration)
	for seed := seeds.Of(t); ; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { start(t, seed).play() })
		if t.Failed() || time.Now().After(end) {
			return
		}
	}
}

// run is the life of one cluster. Only the test's goroutine uses it.
type run struct {
	t *testing.T
	dice
	root   *root
	judge  *judge
	routes routes
	rpcs   rpcs

	cluster          *cluster.Cluster
	leader, follower *member
	lagging          bool         // the follower is cut off
	stall            sync.RWMutex // see exchange.stall

	turns, requests int
	unfinished      []*exchange // oldest first
}

func start(t *testing.T, seed uint64) *run {
	members := cluster.Start(t, cluster.Options{Size: 3, Steady: true, Args: []string{
		"--self", "--enable-v3", "--bcrypt-cost=4", "--request-timeout=2m", "--auth-token-ttl=86400",
	}})
	r := &run{
		t: t, dice: dice{rand.New(rand.NewPCG(seed, 0))}, routes: loadRoutes(t), rpcs: loadRPCs(), cluster: members,
		leader: connect(t, members.AwaitLeader()), follower: connect(t, members.Members()[2]),
	}
	r.root = newRoot(t, r.dice, r.leader)
	r.judge = &judge{
		t: t, seed: seed, root: r.root, state: r.root.observe(), settings: r.root.settings(), lawful: map[string]int{},
	}
	t.Cleanup(func() { r.closeStreams(0) })
	return r
}

func (r *run) play() {
	for r.turns < turnsPerRun && !r.t.Failed() {
		pick(r.dice, r.undisturbed, r.withLaggingMember, r.withStalledStreams)()
		r.closeStreams(maxStreams)
	}
	r.closeStreams(0)
	r.judge.byRoot(func() {})
	r.t.Logf("%d requests in %d epochs; lawful: %v", r.requests, r.root.epoch(), r.judge.lawful)
	if kinds := len(r.judge.lawful); kinds < 5 && !r.t.Failed() {
		r.t.Error("the run proves too little: clients have to see secrets by three ways, and change keys in both APIs")
	}
}

// takeTurns lets root and the clients take a few turns. Root plants after each change, so that the
// old rules have new secrets to give away.
func (r *run) takeTurns(change func()) {
	for range 1 + r.IntN(6) {
		r.turns++
		r.judge.byRoot(func() {
			change()
			if len(r.root.observe()) > maxKeys {
				r.root.clear()
			}
			r.root.plant(0)
		})
		r.leader.applied = r.root.epoch()
		if !r.lagging {
			r.root.catchUp(r.follower)
		}
		for range requestsPerTurn {
			r.sendRequest()
		}
	}
}

func (r *run) undisturbed() { r.takeTurns(r.root.changeRules) }

// withLaggingMember takes turns while the follower is cut off, so that it misses changes of the rules,
// or only changes of keys. The requests that wait there then meet the new state all at once.
func (r *run) withLaggingMember() {
	r.cluster.Isolate(r.follower.Member)
	r.lagging = true
	r.takeTurns(pick(r.dice, r.root.changeRules, func() {}))
	r.lagging = false
	r.cluster.Heal()
	for _, x := range r.unfinished {
		if !x.lingers {
			r.await(x)
		}
	}
}

// withStalledStreams takes turns while no client reads its streams.
func (r *run) withStalledStreams() {
	r.stall.Lock()
	defer r.stall.Unlock()
	r.judge.byRoot(func() { r.root.plant(padding) })
	r.takeTurns(r.root.changeRules)
}

// sendRequest sends a random request. It waits for the response, unless that needs a later step of the run.
func (r *run) sendRequest() {
	through := pick(r.dice, v2, v3)
	c := r.pickClient(through)
	d := newDraft(r.dice, r.root.progress, r.root.now().grantsOf(c, through))
	q := [...]func(draft) request{v2: r.routes.request, v3: r.rpcs.request}[through](d)
	q.client, q.api = c, through

	r.requests++
	to := pick(r.dice, r.leader, r.follower)
	x := &exchange{
		request: q, number: r.requests, to: to, authorization: r.root.authorization(c, through),
		since: to.applied, stall: &r.stall,
	}
	r.judge.follow(x)
	x.start(r.t.Context())
	r.unfinished = append(r.unfinished, x)
	if x.lingers || (r.lagging && to == r.follower) {
		return
	}
	r.await(x)
	if x.writes && x.outcome != refused {
		r.judge.checkKeys()
	}
}

// pickClient prefers a client with some rights, because a request without any is refused early.
func (r *run) pickClient(through api) client {
	clients := []client{stranger, stranger, ann, ann, bob, bob, impostor}
	c, now := pick(r.dice, clients...), r.root.now()
	if now.passwords[through] && len(now.grantsOf(c, through)) == 0 {
		return pick(r.dice, clients...)
	}
	return c
}

func (r *run) await(x *exchange) {
	select {
	case <-x.done:
	case <-time.After(server.Patience):
		r.t.Fatalf("no response to %v", x)
	}
}

// closeStreams ends the oldest requests, until only so many are unfinished.
func (r *run) closeStreams(keep int) {
	r.unfinished = slices.DeleteFunc(r.unfinished, func(x *exchange) bool { return wait.Closed(x.done) })
	for ; len(r.unfinished) > keep; r.unfinished = r.unfinished[1:] {
		r.unfinished[0].cancel()
		<-r.unfinished[0].done
	}
}
