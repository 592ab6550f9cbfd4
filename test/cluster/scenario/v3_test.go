//go:build long

package scenario

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/cluster/history"
	"pando/test/harness/cluster/history/clients"
	"pando/test/harness/seeds"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// TestKillPauseRestartWithV3 is TestKillPauseRestart with clients of both APIs. What holds for the keys of one holds for those of the
// other. Whoever was away for long, or is new, gets a snapshot with the database. All members have the same revisions and hashes
// in the end. A lease lives as long as somebody renews it.
func TestKillPauseRestartWithV3(t *testing.T) {
	random := rand.New(rand.NewPCG(seeds.Of(t), 3))
	c := startFaulty(t, 3, append([]string{"--snapshot-count", "100"}, rigFlags...)...)
	playSufferings(t, c, random, playRoundWithV3)
}

func playRoundWithV3(r *rig, round []suffering, random *rand.Rand) {
	defer r.end()
	client := content.Connect(r.t, cluster.Endpoints(r.c.Members())...)
	defer client.Close()
	from := r.workV3(client)
	leases := holdLeases(r, client)
	defer leases.release() // only then, so that the renewed lease does not end while members are compared
	leaveBehind(r.t, r.anyVictim(random))
	r.anyVictim(random).replace()
	r.playRound(round, random)
	leases.await(r.c)
	members := r.c.Members()
	want := content.ReadV3(r.t, members[0].Endpoint, int64(from))
	for _, m := range members[1:] {
		if d := want.Differs(content.ReadV3(r.t, m.Endpoint, int64(from))); d != "" {
			r.t.Errorf("%v and %v: %s", members[0], m, d)
		}
	}
}

// leaveBehind keeps a member away until the others do not hold the log any more that it needs.
func leaveBehind(t *testing.T, v victim) {
	t.Helper()
	v.Kill()
	v.c.AwaitLeader(v.c.Without(v.Member)...)
	fill(t, v.other, "/fill", 10_500)
	v.Start()
	v.AwaitLog("installed a snapshot")
}

// workV3 starts the load of the v3 API. One watcher stays with each member, and one is etcd's client,
// which moves among them. It returns the revision before the load.
func (r *rig) workV3(client *clientv3.Client) uint64 {
	from := r.conclude(history.V3)
	r.watch(clients.Watch{API: history.V3, Client: client, Silence: faithful})
	for _, m := range observed(r.c.Members()) {
		r.watch(clients.Watch{API: history.V3, Members: []*clients.Member{m}, Silence: faithful})
	}
	r.Work(clients.Load{
		API: history.V3, Clients: writers, Mix: clients.Mix{Get: 2, Put: 1, CAS: 8, Delete: 1},
		TTLs: true, Timeout: 2 * et, Pause: 20 * time.Millisecond,
	})
	return from
}

// heldLeases are leases outside the history, which etcd's client renews or not.
type heldLeases struct {
	client   *clientv3.Client
	all      []*heldLease
	cancel   context.CancelFunc
	renewing sync.WaitGroup
}

// heldLease is a lease with a key.
type heldLease struct {
	id      clientv3.LeaseID
	key     string
	ttl     time.Duration
	renew   bool
	lives   bool        // until the end
	unheard atomic.Bool // nobody has answered its renewals for so long that it may end all the same
}

// renewed follows the answers to renewals. The channel is closed when the client gives up or is told that the lease has ended.
func (l *heldLease) renewed(answers <-chan *clientv3.LeaseKeepAliveResponse) {
	last := time.Now()
	for range answers {
		last = time.Now()
	}
	l.unheard.Store(time.Since(last) > l.ttl/2) // a third is between two renewals
}

// holdLeases begins with a lease that is renewed, one that is not, and one that has time enough, whatever the clocks say.
func holdLeases(r *rig, client *clientv3.Client) *heldLeases {
	t, h := r.t, &heldLeases{client: client}
	renewing, cancel := context.WithCancel(t.Context())
	h.cancel = cancel
	h.all = []*heldLease{
		{key: "renewed", ttl: 10 * time.Second, renew: true, lives: true},
		{key: "left", ttl: 2 * time.Second},
		{key: "long", ttl: 24 * time.Hour, lives: true},
	}
	for _, l := range h.all {
		l.key = fmt.Sprintf("leases%s/%s", r.dir, l.key)
		var granted *clientv3.LeaseGrantResponse
		timing.Outrun(t, l.ttl, func(timer *timing.Timer) (err error) {
			l.ttl = timer.Length
			if granted, err = client.Grant(t.Context(), timer.Seconds()); err == nil {
				_, err = client.Put(t.Context(), l.key, "", clientv3.WithLease(granted.ID))
			}
			return err
		})
		l.id = granted.ID
		if !l.renew {
			continue
		}
		renewals, err := client.KeepAlive(renewing, granted.ID)
		if err != nil {
			t.Fatal(err)
		}
		h.renewing.Go(func() { l.renewed(renewals) })
	}
	return h
}

// await waits until the leases have ended that should, and until the history's leases have, too.
func (h *heldLeases) await(c *cluster.Cluster) {
	for _, l := range h.all {
		c.Await("the lease of "+l.key, cluster.Patience, func() error {
			got, err := h.client.Get(h.client.Ctx(), l.key)
			if err == nil && (got.Count == 1) != l.lives && !l.unheard.Load() {
				err = fmt.Errorf("%d keys", got.Count)
			}
			return err
		})
	}
	c.Await("the end of the history's leases", cluster.Patience, h.onlyLastingAreLeft)
}

// onlyLastingAreLeft returns nil once no lease can end while the members are compared. A lease whose
// key was overwritten counts too.
func (h *heldLeases) onlyLastingAreLeft() error {
	listed, err := h.client.Leases(h.client.Ctx())
	if err != nil {
		return err
	}
	for _, lease := range listed.Leases {
		isRenewed := func(l *heldLease) bool { return l.id == lease.ID && l.renew && !l.unheard.Load() }
		if slices.ContainsFunc(h.all, isRenewed) {
			continue
		}
		got, err := h.client.TimeToLive(h.client.Ctx(), lease.ID)
		if err != nil {
			return err
		}
		if got.GrantedTTL < int64(time.Hour.Seconds()) {
			return errStill
		}
	}
	return nil
}

func (h *heldLeases) release() {
	h.cancel()
	h.renewing.Wait()
}
