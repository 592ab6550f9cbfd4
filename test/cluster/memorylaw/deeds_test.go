//go:build long

package memorylaw

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"pando/client"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// actor is a client that writes keys of one shape below one directory, through one member.
type actor struct {
	member
	law    *law
	ctx    context.Context
	random *rand.Rand

	top, dir       string // dir lies in top, which may be shared
	padding, value string
	perRequest     int
	first          int // the number of its first key
	requests       int // that were accepted
}

// keysOfActor is more keys than an actor writes.
const keysOfActor = 1_000_000

func (l *law) newActor(ctx context.Context) *actor {
	r := l.random
	a := &actor{member: pick(r, l.members...), law: l, ctx: ctx, random: rand.New(rand.NewPCG(r.Uint64(), 0))}
	a.top = pick(r, "/a", "/b")
	a.dir, a.first = a.top+pick(r, "/x", "/y"), r.IntN(3)*keysOfActor
	a.padding = strings.Repeat("n", pick(r, 0, 200, 200, 1000, 10_000))
	a.value = strings.Repeat("v", pick(r, 0, 0, 100, 1000, 30_000, 1_000_000))
	a.perRequest = min(128, max(1, 300_000/(1+len(a.padding)+len(a.value))))
	return a
}

func (a *actor) String() string {
	return fmt.Sprintf("%s through %s, names of %d bytes, values of %d", a.dir, a.Name, len(a.key(0)), len(a.value))
}

func (a *actor) key(n int) string { return fmt.Sprintf("%s/%07d%s", a.dir, a.first+n, a.padding) }

// repeat calls request with the names of further keys until it fails, or has been given as many bytes
// as a member has memory.
func (a *actor) repeat(request func(keys []string) error) error {
	const leastKeyBytes = 200
	keys := make([]string, a.perRequest)
	for n := 0; n < min(keysOfActor, a.law.memory/(leastKeyBytes+len(a.padding)+len(a.value))); a.requests++ {
		for i := range keys {
			keys[i], n = a.key(n), n+1
		}
		if err := request(keys); err != nil {
			return err
		}
	}
	return nil
}

func (a *actor) putV3(keys []string, lease clientv3.LeaseID) error {
	var puts []clientv3.Op
	for _, key := range keys {
		puts = append(puts, clientv3.OpPut(key, a.value, clientv3.WithLease(lease)))
	}
	_, err := a.v3.Txn(a.ctx).Then(puts...).Commit()
	return err
}

func (a *actor) putV2(keys []string, ttl time.Duration) error {
	var puts []client.Op
	for _, key := range keys {
		puts = append(puts, client.Op{Method: "PUT", Key: key, Value: a.value, TTL: ttl})
	}
	_, err := a.v2.Txn(a.ctx, puts...)
	return err
}

// expireIn gives the actor's directory a TTL.
func (a *actor) expireIn(ttl time.Duration) error {
	_, err := a.v2.Txn(a.ctx, client.Op{Method: "PUT", Key: a.dir, Dir: true, Exist: client.Present, TTL: ttl})
	return err
}

// expire lets the actor's directory expire, while the watchers are still there.
func (a *actor) expire() error {
	if err := a.expireIn(time.Second); err != nil {
		return err
	}
	timing.Hold(2 * time.Second)
	return nil
}

// run gives a deletion three of the member's request timeouts, as the defaults do.
func (a *actor) run(command ...string) error {
	flags := []string{"--endpoints", a.Endpoint, "--timeout", (3 * server.Patience).String()}
	output, status := server.TryPando(a.law.t, append(flags, command...)...)
	if status != 0 {
		return errors.New(output)
	}
	return nil
}

// deed is what one client does in a round. Its error is only logged: any request may be refused.
type deed struct {
	name string
	do   func(*actor) error
}

var (
	fillV3 = deed{"fill v3", func(a *actor) error {
		a.value = a.value[:min(len(a.value), len(a.padding)/2)] // only names take memory
		a.perRequest = min(128, 300_000/(1+len(a.padding)+len(a.value)))
		return a.repeat(func(keys []string) error { return a.putV3(keys, clientv3.NoLease) })
	}}
	fillV2 = deed{"fill v2", func(a *actor) error {
		ttl := pick(a.random, 0, 0, 3*time.Second, time.Hour)
		return a.repeat(func(keys []string) error { return a.putV2(keys, ttl) })
	}}
	fillLease = deed{"fill a lease", func(a *actor) error {
		lease, err := a.v3.Grant(a.ctx, 3600)
		if err != nil {
			return err
		}
		return a.repeat(func(keys []string) error { return a.putV3(keys, lease.ID) })
	}}
)

var deeds = []deed{
	fillV3, fillV2, fillLease,
	{"end the leases", func(a *actor) error {
		all, err := a.v3.Leases(a.ctx)
		for i := 0; err == nil && i < len(all.Leases); i++ {
			_, err = a.v3.Revoke(a.ctx, all.Leases[i].ID)
		}
		return err
	}},
	{"let v3 keys come and go", func(a *actor) error {
		return a.repeat(func(keys []string) error {
			if err := a.putV3(keys, clientv3.NoLease); err != nil {
				return err
			}
			_, err := a.v3.Delete(a.ctx, keys[0], clientv3.WithRange(keys[len(keys)-1]+"\x00"))
			return err
		})
	}},
	{"overwrite v2 keys", func(a *actor) error {
		var same []string
		return a.repeat(func(keys []string) error {
			if same == nil {
				same = slices.Clone(keys)
			}
			return a.putV2(same, 0)
		})
	}},
	{"delete through v3", func(a *actor) error {
		options := pick(a.random, nil, []clientv3.OpOption{clientv3.WithPrevKV()})
		if _, err := a.v3.Delete(a.ctx, a.dir+"/", append(options, clientv3.WithPrefix())...); err == nil {
			return nil
		}
		return a.run("rm", "--v3", "-r", a.top)
	}},
	{"delete through v2", func(a *actor) error { return a.run("rm", "-r", pick(a.random, a.dir, a.top)) }},
	{"share", func(a *actor) error { return a.v2.Share(a.ctx, a.top, pick(a.random, "v2", "v3")) }},
	{"let a directory expire", (*actor).expire},
	{"fill a shared directory that expires", func(a *actor) error {
		_ = a.v2.Share(a.ctx, a.top, pick(a.random, "v2", "v3")) // it may be shared already
		if err := errors.Join(a.putV2([]string{a.key(0)}, 0), a.expireIn(time.Hour)); err != nil {
			return err
		}
		return errors.Join(a.repeat(func(keys []string) error { return a.putV2(keys, 0) }), a.expire())
	}},
}

// crowd is the v3 watchers of an actor's first keys.
type crowd struct {
	member
	law      *law
	key, end string
	watchers int
	streams  int
}

func (l *law) newCrowd(a *actor) *crowd {
	keys := min(10_000, 2_000_000/(1+len(a.padding)+len(a.value))) // which bounds what the test has to read
	return &crowd{
		member: pick(l.random, l.members...), law: l, key: a.key(0), end: a.key(keys + 1),
		watchers: pick(l.random, 1, 1, 30, 400), streams: pick(l.random, 1, 50),
	}
}

func (c *crowd) String() string {
	return fmt.Sprintf("%d watchers on %d streams at %s", c.watchers, min(c.watchers, c.streams), c.Name)
}

// watch runs the watchers until ctx ends. A watcher that lags may be told that its revision is compacted.
func (c *crowd) watch(ctx context.Context, all *sync.WaitGroup) {
	for i := range c.watchers {
		onStream := metadata.AppendToOutgoingContext(ctx, "stream", fmt.Sprint(i%c.streams))
		events := c.v3.Watch(onStream, c.key, clientv3.WithRange(c.end))
		all.Go(func() {
			var seen int64
			for r := range events {
				if len(r.Events) == 0 {
					continue
				}
				if first := r.Events[0].Kv.ModRevision; first <= seen {
					c.law.t.Errorf("%v: revision %d follows %d", c, first, seen)
				}
				seen = r.Events[len(r.Events)-1].Kv.ModRevision
			}
		})
	}
}
