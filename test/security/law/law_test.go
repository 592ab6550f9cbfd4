//go:build long

package law

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"pando/internal/wait"
	"pando/test/harness/must"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

const (
	partsPerRun     = 3 // between them, root revokes a certificate and ends several shares
	requestsPerTurn = 50
	maxStreams      = 100      // that stay open; the oldest one is closed first
	maxKeys         = 100      // in both APIs, before root clears the tree
	padding         = 16 << 10 // bytes in each value, to make the streams that are not read fall behind
)

// plans are the runs of each seed. A turn costs about twice as much if all its requests use TLS.
var plans = []struct {
	name  string
	start func(*testing.T) setup
	turns int
}{
	{"own CA", startWithOwnCA, 45},
	{"init", startWithInit, 18},
}

// TestLaw plays one seed. It adds more seeds while there is time, or until the runs have shown that
// each kind of right does open keys.
func TestLaw(t *testing.T) {
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("PANDO_TEST_LAW_TIME"), "0"))
	must.Succeed(t, err)
	end, first := time.Now().Add(duration), seeds.Of(t)
	lawful := map[string]int{}
	for seed := first; !t.Failed(); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { maps.Copy(lawful, playSeed(t, seed)) })
		proved := len(lawful) == kindsOfLawful
		if proved && time.Now().After(end) {
			return
		}
		if !proved && seed-first == 10 {
			t.Errorf("the runs prove too little, because they have seen only %q", slices.Sorted(maps.Keys(lawful)))
		}
	}
}

// playSeed plays all plans at once, because they often wait. It returns the kinds of lawful events.
func playSeed(t *testing.T, seed uint64) map[string]int {
	counts := make([]map[string]int, len(plans))
	var runs sync.WaitGroup
	for i, plan := range plans {
		runs.Go(func() {
			t.Run(plan.name, func(t *testing.T) {
				r := start(t, seed, dice{rand.New(rand.NewPCG(seed, uint64(i)))}, plan.start(t))
				r.play(plan.turns)
				counts[i] = r.judge.lawful
			})
		})
	}
	runs.Wait()
	all := map[string]int{}
	for _, lawful := range counts {
		maps.Copy(all, lawful)
	}
	return all
}

// run is the life of one cluster. Only the test's goroutine uses it.
type run struct {
	t *testing.T
	dice
	root   *root
	judge  *judge
	routes routes
	rpcs   rpcs

	setup
	lagging bool         // the follower is cut off
	stall   sync.RWMutex // see exchange.stall

	turns, requests int
	unfinished      []*exchange // oldest first
}

func start(t *testing.T, seed uint64, d dice, s setup) *run {
	r := &run{t: t, dice: d, root: newRoot(t, d, s), routes: loadRoutes(t), rpcs: loadRPCs(), setup: s}
	r.judge = &judge{
		t: t, seed: seed, root: r.root, state: r.root.observe(), settings: r.root.settings(), lawful: map[string]int{},
	}
	t.Cleanup(func() { r.closeStreams(0) })
	return r
}

func (r *run) play(turns int) {
	for part := 1; part <= partsPerRun && !r.t.Failed(); part++ {
		if part > 1 {
			r.judge.byRoot(r.replaceCertificate)
			r.judge.byRoot(r.root.endSeveralShares)
		}
		for r.turns < part*turns/partsPerRun && !r.t.Failed() {
			pick(r.dice, r.undisturbed, r.withLaggingMember, r.withStalledStreams)()
			r.closeStreams(maxStreams)
		}
	}
	r.closeStreams(0)
	r.judge.byRoot(func() {})
	r.t.Logf("%d requests in %d epochs; lawful: %v", r.requests, r.root.epoch(), r.judge.lawful)
}

// replaceCertificate revokes a user's certificate, and issues a new one. The old certificate may keep
// its rights until the members have closed its connections, so root waits for the end of its streams.
func (r *run) replaceCertificate() {
	i := r.IntN(2)
	old := r.root.certificates[i]
	r.authority.revoke(r.root, old)
	for _, x := range r.unfinished {
		if x.certificate == old {
			r.await(x)
		}
	}
	r.root.certificates[i] = r.root.issue(old.holder)
	r.root.revoked = append(r.root.revoked, unacceptable(old.name+", revoked", old.pair))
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
	through, to := pick(r.dice, v2, v3), pick(r.dice, r.leader, r.follower)
	q := r.pickRequest(through, to)

	r.requests++
	x := &exchange{
		request: q, number: r.requests, to: to, over: to.with(q.certificate), http2: q.certificate != noTLS && r.oneIn(2),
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

// pickRequest returns a random request of an ordinary sender, or a simple request of a devious one.
func (r *run) pickRequest(through api, to *member) (q request) {
	devious := r.oneIn(4)
	from := r.pickSender(through, to, devious)
	held := r.root.now().grantsOf(from.intended(), through)
	d := newDraft(r.dice, r.root.progress, held)
	if devious {
		q = simpleRequest(d, through, held)
	} else {
		q = [...]func(draft) request{v2: r.routes.request, v3: r.rpcs.request}[through](d)
	}
	q.sender, q.api = from, through
	r.placeLogin(q)
	if devious || r.oneIn(4) {
		r.addSource(q, to.with(from.certificate).url)
	}
	return q
}

func (r *run) await(x *exchange) {
	select {
	case <-x.done:
	case <-time.After(server.Patience):
		r.t.Fatalf("no end of %v", x)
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
