package proxy

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/internal/network/endpoint/identity"
	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// fault keeps the proxy's member from serving, until the test calls end.
type fault struct {
	name  string
	begin func(w *world, m *cluster.Member) (end func())
}

var (
	dead = fault{"dead", func(w *world, m *cluster.Member) func() {
		m.Kill()
		w.relays[m].close()
		return func() {
			m.Start()
			w.relays[m].open(w.t)
		}
	}}
	frozen = fault{"frozen", func(_ *world, m *cluster.Member) func() {
		m.Pause()
		timing.Hold(identity.Lifetime + impatience/2) // a request that a frozen member already has keeps waiting
		return m.Resume
	}}
	cutOff = fault{"cut off", func(w *world, m *cluster.Member) func() {
		w.Isolate(m)
		return w.Heal
	}}
	slow = fault{"slow", func(w *world, m *cluster.Member) func() {
		w.relays[m].slow.Store(true)
		return func() { w.relays[m].slow.Store(false) }
	}}
	atStandby = fault{"replaced by the standby", func(w *world, _ *cluster.Member) func() {
		w.steer(w.standby)
		return func() {}
	}}
)

// TestLaw states the law in the comment of package proxy. Each fault strikes the proxy's member once, while
// a client sends odd requests. The seed decides the order of the faults, of the odd requests, and of the
// clients that meet a fault.
func TestLaw(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for name, binary := range map[string]func(testing.TB) string{
		"Pando":    func(testing.TB) string { return "" },
		"etcd":     func(t testing.TB) string { need.Test(t, need.Program("etcd")); return "etcd" },
		"etcd 3.5": func(t testing.TB) string { need.Full(t); return need.Etcd35(t) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := &law{world: newWorld(t, cluster.At(t, binary(t))), random: seeds.Rand(t), acknowledged: map[string]bool{}}
			l.checkHealthy()
			for _, f := range shuffled(l.random, dead, frozen, cutOff, slow, atStandby) {
				l.checkServed(f)
			}
			l.checkWrites()
		})
	}
}

type law struct {
	*world
	random       *rand.Rand
	acknowledged map[string]bool // by the ID of each write that was sent
}

func shuffled[T any](random *rand.Rand, all ...T) []T {
	all = slices.Clone(all)
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// checkHealthy: no client's request makes another client's request fail, and the proxy stays with its member.
func (l *law) checkHealthy() {
	l.Undisturbed(func(*cluster.Member) error {
		l.leaveStandby()
		return l.unharmedBy(func() {
			for _, odd := range shuffled(l.random, oddRequests...) {
				_ = odd.sendTo(l.world)
			}
		})
	})
}

// checkServed: while one member can serve, a client that retries is served within seconds.
func (l *law) checkServed(f fault) {
	if f.name == cutOff.name && l.Kind() != cluster.Pando {
		l.leaveStandby() // etcd's learner keeps naming the leader that it has lost
	}
	sick := l.used(apis[l.random.IntN(len(apis))])
	l.t.Logf("%v is %s", sick, f.name)
	end := f.begin(l.world, sick)
	var others sync.WaitGroup
	defer others.Wait()
	for _, odd := range shuffled(l.random, oddRequests...)[:2] {
		after := time.Duration(l.random.Int64N(int64(impatience)))
		others.Go(func() {
			timing.Hold(after)
			_ = odd.sendTo(l.world)
		})
	}
	news := "news:" + strings.ReplaceAll(f.name, " ", "-")
	l.publish(l.healthyVoter(sick), news)
	var clients []func()
	for _, a := range apis {
		clients = append(clients, func() { l.poll(a, news) }, func() { l.write(a) })
	}
	for _, client := range shuffled(l.random, clients...) {
		began := time.Now()
		client()
		timing.AtMost(l.t, "serving a client", time.Since(began), 15*time.Second)
	}
	end()
	l.AwaitLeader()
}

// write retries as an impatient client does, each time with a new ID.
func (l *law) write(a api) {
	server.Eventually(l.t, "a write over "+a.name, func() error {
		ctx, cancel := context.WithTimeout(l.t.Context(), impatience)
		defer cancel()
		id := fmt.Sprint(len(l.acknowledged))
		err := a.write(l.world, ctx, id)
		l.acknowledged[id] = err == nil
		return err
	})
}

// checkWrites: a write is applied at most once, and an acknowledged write exactly once.
func (l *law) checkWrites() {
	voter, applied := l.healthyVoter(nil), map[string]int64{}
	var queue *keys.Answer
	server.Eventually(l.t, "the v2 writes", func() (err error) {
		queue, err = voter.Get("/queue", "quorum", "true")
		return err
	})
	for _, n := range queue.Node.Nodes {
		applied[n.Value]++
	}
	puts, err := content.Connect(l.t, voter.Endpoint).Get(server.Context(l.t), "queue/", clientv3.WithPrefix())
	must.Succeed(l.t, err)
	for _, kv := range puts.Kvs {
		applied[strings.TrimPrefix(string(kv.Key), "queue/")] = kv.Version
	}
	for id, acknowledged := range l.acknowledged {
		if applied[id] > 1 || (acknowledged && applied[id] == 0) {
			l.t.Errorf("write %s was applied %d times; acknowledged: %t", id, applied[id], acknowledged)
		}
	}
}

// TestPollersLeaveAMemberThatCannotServe: plain reads without a timeout never fail at such a member.
func TestPollersLeaveAMemberThatCannotServe(t *testing.T) {
	need.Full(t)
	t.Parallel()
	for _, f := range []fault{cutOff, frozen} {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, cluster.At(t, ""))
			for _, a := range []api{overV2, overRPC} {
				sick := w.used(a)
				end := f.begin(w, sick)
				w.publish(w.healthyVoter(sick), "news:"+a.name)
				w.poll(a, "news:"+a.name)
				w.proxy.AwaitLog(t, "preferring other endpoints", w.relays[sick].address)
				end()
				w.AwaitLeader()
			}
		})
	}
}

func TestProxyLeavesAStandby(t *testing.T) {
	need.Long(t)
	t.Parallel()
	w := newWorld(t, cluster.At(t, ""))
	w.steer(w.standby)
	for _, a := range []api{overRPC, overJSON} {
		if err := a.write(w, server.Context(t), "refused"); !strings.Contains(fmt.Sprint(err), "not supported for learner") {
			t.Errorf("%s at the standby: %v", a.name, err)
		}
		if w.used(a) == w.standby {
			t.Errorf("%s stays at the standby", a.name)
		}
	}
	w.steer(w.standby)
	_, err := w.send(server.Context(t), http.MethodPost, "/v3/watch", `{"create_request":{"key":"aw=="}}`)
	if w.used(overJSON) == w.standby {
		t.Errorf("a watch in JSON stays at the standby, after %v", err)
	}
}

func TestElectionMovesNoProxy(t *testing.T) {
	need.Full(t)
	t.Parallel()
	w := newWorld(t, cluster.At(t, ""))
	timing.Outrun(t, 5*time.Second, func(leaderless *timing.Timer) error {
		leader := w.AwaitLeader()
		w.steer(w.Without(leader)...)
		defer w.Heal()
		leaderless.Begin()
		return w.unharmedBy(func() {
			w.Isolate(leader)
			w.AwaitLeader(w.Without(leader)...)
			server.AwaitAnswer(t, w.proxy.Endpoint+"/v2/members/leader", http.StatusOK, "")
		})
	})
}
