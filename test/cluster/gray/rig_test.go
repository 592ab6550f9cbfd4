//go:build long

package gray

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"pando/internal/wait"
	"pando/test/harness/cluster"
	"pando/test/harness/hosts"
)

const (
	// patience tells late from never.
	patience = 90 * time.Second
	// pace is how often a client begins another attempt.
	pace     = 200 * time.Millisecond
	peerPort = 2380
)

// rig is one run of a scenario with one program.
type rig struct {
	*cluster.Cluster
	t       testing.TB
	fault   string
	binary  cluster.Binary
	clients sync.WaitGroup
}

// start starts a cluster that has keys of both APIs.
func (r *rig) start(size int, args ...string) (leader *cluster.Member, followers []*cluster.Member) {
	r.t.Cleanup(r.clients.Wait) // after the servers have ended
	r.Cluster = cluster.Start(r.t, cluster.Options{
		Size: size, Binary: r.binary, Args: args, Hosts: hosts.NewNetwork(r.t), Insist: true,
	})
	r.must(putV3(r.Members()[0], 1))
	for _, m := range r.Members() {
		r.must(put(m, 1))
	}
	leader = r.AwaitLeader()
	return leader, r.Without(leader)
}

// must repeats an attempt until it succeeds.
func (r *rig) must(try attempt) {
	r.t.Helper()
	r.Await("a request", patience, try)
}

// repeat calls f at each pace until stop is called. It does not wait for earlier calls, which may hang.
func (r *rig) repeat(f func(context.Context)) (stop func()) {
	ctx, stop := context.WithCancel(r.t.Context())
	r.clients.Go(func() {
		for going := true; going; going = wait.Sleep(ctx, pace) {
			r.clients.Go(func() { f(ctx) })
		}
	})
	return stop
}

// load repeats a request, whatever its answers are.
func (r *rig) load(try attempt) (stop func()) {
	return r.repeat(func(context.Context) { _ = try() })
}

// reach records how long it takes until each step has succeeded in turn.
func (r *rig) reach(goal string, steps ...attempt) {
	r.t.Helper()
	defer r.record(goal, time.Now())
	late := time.After(patience)
	for i, step := range steps {
		if err := r.succeed(step, late); err != nil {
			r.t.Fatalf("%s: step %d of %d: %v", goal, i+1, len(steps), err)
		}
	}
}

// inRow records how long a client needs for n successes if it waits for each answer.
func (r *rig) inRow(goal string, n int, try attempt) {
	r.t.Helper()
	defer r.record(goal, time.Now())
	for range n {
		r.Await(goal, patience, try)
	}
}

func (r *rig) record(goal string, began time.Time) {
	took := time.Since(began)
	results.add(sample{r.fault, goal, r.Kind(), took})
	r.t.Logf("%s: %s s", goal, seconds(took))
}

// succeed returns nil at the first success, or the last error when it is too late.
func (r *rig) succeed(try attempt, late <-chan time.Time) error {
	outcomes := make(chan error)
	stop := r.repeat(func(ctx context.Context) {
		select {
		case outcomes <- try():
		case <-ctx.Done():
		}
	})
	defer stop()
	err := errors.New("no answer")
	for err != nil {
		select {
		case err = <-outcomes:
		case <-late:
			return err
		}
	}
	return nil
}

// sickens waits until /health fails. Pando's two probes then have to go on failing.
func (r *rig) sickens(m *cluster.Member) {
	r.t.Helper()
	r.reach("`/health` fails at the affected member", get(m, "/health", 503))
	if r.Kind() != cluster.Pando {
		return
	}
	r.must(func() error {
		for range 10 {
			if err := errors.Join(get(m, "/health", 503)(), get(m, "/readyz", 503)()); err != nil {
				return err
			}
			wait.Sleep(r.t.Context(), pace)
		}
		return get(m, "/livez", 200)()
	})
	m.CheckStatus(put(m, 50_000))
}

// recovers waits until the probes pass. No client writes meanwhile.
func (r *rig) recovers(m *cluster.Member) {
	r.t.Helper()
	r.reach("`/health` passes again, counted from the end of the fault", get(m, "/health", 200))
	if r.Kind() == cluster.Pando {
		r.must(get(m, "/readyz", 200))
		m.CheckStatus(nil)
	}
	r.must(put(m, 1))
}
