//go:build long

package scenario

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/cluster/history"
	"pando/test/harness/cluster/history/clients"
	"pando/test/harness/keys"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

const (
	// writers is how many clients the load of each API has.
	writers = 12
	// silence is how long a watcher that looks for a better member stays with one that tells nothing.
	silence = 700 * time.Millisecond
	// faithful is how long one stays that wants to hear it from its member: longer than any of them is away.
	faithful = time.Minute
	// ballastDir has keys that fill the log, and are not in the history.
	ballastDir = "/ballast"
)

// rig is the clients of one history, in a directory of their own. Its readers ask all members from
// the beginning; a test adds loads and watchers.
type rig struct {
	*clients.Clients
	t        *testing.T
	c        *cluster.Cluster
	dir      string
	watchers map[history.API][]*clients.Watcher

	stops []func() // of the goroutines beside the clients
	ended bool
}

// observe returns a rig that only reads. The caller has to end it.
func observe(t *testing.T, c *cluster.Cluster, number int) *rig {
	r := &rig{t: t, c: c, dir: fmt.Sprintf("/k%d", number), watchers: map[history.API][]*clients.Watcher{}}
	r.Clients = clients.New(history.New(et), clients.Options{
		Dir: r.dir, Keys: writers / 2, Pace: 500 * time.Millisecond, Seed: seeds.Of(t) + uint64(number),
	})
	c.Observe(r.Clients)
	return r
}

// newRig is observe with the load of the v2 API. Its watchers know the members, running or not.
func newRig(t *testing.T, c *cluster.Cluster, number int, members []*cluster.Member) *rig {
	r := observe(t, c, number)
	r.workV2(members)
	return r
}

// workV2 starts the load, and a watcher for each member that continues at another when it falls
// silent. Where no etcd is among the members it adds TTLs, locks, ballast, and watchers that stay with one
// member, for which etcd's history is too short. Members of this release also get transactions.
func (r *rig) workV2(members []*cluster.Member) {
	pando := !slices.ContainsFunc(members, func(m *cluster.Member) bool { return m.Kind() != cluster.Pando })
	r.conclude(history.V2)
	all := observed(members)
	for n := range all {
		r.watch(clients.Watch{Members: slices.Concat(all[n:], all[:n]), Stream: n > 0, Silence: silence})
		if pando {
			r.watch(clients.Watch{Members: all[n : n+1], Stream: n > 0, Silence: faithful})
			r.addBallast(members[n])
		}
	}
	mix := clients.Mix{Get: 2, Put: 1, CAS: 8, Delete: 1, Post: 1}
	if !slices.ContainsFunc(members, func(m *cluster.Member) bool { return m.NextProcess().Older }) {
		mix.Txn = 3
	}
	r.Work(clients.Load{Clients: writers, Mix: mix, TTLs: pando, Timeout: 2 * et, Pause: 20 * time.Millisecond})
	if pando {
		r.Contend(2)
	}
}

func observed(members []*cluster.Member) (all []*clients.Member) {
	for _, m := range members {
		all = append(all, m.Observed())
	}
	return all
}

func (r *rig) watch(w clients.Watch) { r.watchers[w.API] = append(r.watchers[w.API], r.Watch(w)) }

// repeat is server.Repeat until the rig ends.
func (r *rig) repeat(pause time.Duration, f func(n int)) {
	r.stops = append(r.stops, server.Repeat(r.t, pause, f))
}

// addBallast writes keys that expire soon, with values that fill log files. What is answered does not
// matter. It waits for each answer, so that a member on a busy machine can still catch up.
func (r *rig) addBallast(m *cluster.Member) {
	form := keys.Form("value", strings.Repeat("x", 16<<10), "ttl", "1")
	r.repeat(80*time.Millisecond, func(n int) {
		_, _ = m.Do(2*et, http.MethodPut, keys.Path(fmt.Sprint(ballastDir, "/", n%20)), form)
	})
}

// addProxy starts a proxy for the readers. It returns what ends the proxy.
func (r *rig) addProxy() (end func()) {
	address := server.FreeAddr(r.t)
	dial := func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	proxy := r.Add("the proxy", clients.Address{URL: "http://" + address, Dial: dial})
	proxy.Start(history.Process{Proxy: true})
	o := server.Proxy(r.c.InitialCluster(), "--proxy-refresh-interval", "1000")
	o.Client = address
	return server.Launch(r.t, o).Kill
}

// acknowledge waits for so many more writes.
func (r *rig) acknowledge(more int) {
	target := r.Acknowledged() + more
	r.c.Await("acknowledged writes", cluster.Patience, func() error {
		if n := r.Acknowledged(); n < target {
			return fmt.Errorf("%d of %d", n, target)
		}
		return nil
	})
}

// conclude reads all keys of an API, and returns the index of one more write.
func (r *rig) conclude(a history.API) (index uint64) {
	r.c.Await("the keys of "+a.String(), cluster.Patience, func() (err error) {
		index, err = r.Conclude(r.c.AwaitLeader().Observed(), a)
		return err
	})
	return index
}

// awaitWatcher waits until a watcher has reached an index. One that asks event by event may be far
// behind on a busy machine, so the patience is for each step.
func (r *rig) awaitWatcher(w *clients.Watcher, index uint64) {
	for at := w.Last(); at < index && w.Err() == nil; at = w.Last() {
		r.c.Await("a watcher", cluster.Patience, func() error {
			if w.Last() == at && w.Err() == nil {
				return fmt.Errorf("%+v is at %d of %d", w.Watch, at, index)
			}
			return nil
		})
	}
	if err := w.Err(); err != nil {
		r.t.Errorf("%+v: %v", w.Watch, err)
	}
}

// judge ends the loads, reads every key once more, waits until the watchers have been told everything,
// and checks the history.
func (r *rig) judge() {
	r.t.Helper()
	if err := r.Rest(); err != nil {
		r.t.Error(err)
	}
	for a, watchers := range r.watchers {
		last := r.conclude(a)
		for _, w := range watchers {
			r.awaitWatcher(w, last)
		}
	}
	r.end()
	r.remove(ballastDir, clients.LocksDir, r.dir+"/ttl") // these keys would show each member's own idea of the time
}

// end ends whatever still runs, and checks the history. So a test that has failed for another reason
// also says which guarantees were broken until then.
func (r *rig) end() {
	r.t.Helper()
	if r.ended {
		return
	}
	r.ended = true
	r.c.Observe(nil)
	r.Close()
	for _, stop := range r.stops {
		stop()
	}
	began := time.Now()
	if err := r.Check(); err != nil {
		r.t.Error(err)
	}
	r.t.Logf("%s: %v; judged in %v", r.dir, r.History, time.Since(began).Round(time.Millisecond))
}

// remove deletes directories, if they exist.
func (r *rig) remove(dirs ...string) {
	r.t.Helper()
	for _, dir := range dirs {
		target := keys.Path(dir, "recursive", "true")
		a, err := r.c.AwaitLeader().Do(timing.Limit(rt), http.MethodDelete, target, nil)
		if err != nil || (!a.OK() && a.Status != http.StatusNotFound) {
			r.t.Errorf("%s: %v, %v", dir, a, err)
		}
	}
}
