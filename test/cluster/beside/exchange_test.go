//go:build long

package etcd3

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/server"
)

// TestLearner: a Pando joins from etcd's first entry, agrees, is promoted, leads, and promotes an etcd.
func TestLearner(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 2)
	first := g.Members()[0]
	g.put(first, "before", "1")
	pando := g.addLearner(first, g.pando)
	pando.AwaitLog("ready to serve client requests")
	if got, err := g.at(pando).Get(g.ctx, "before", clientv3.WithSerializable()); err != nil || got.Count != 1 {
		t.Fatalf("the learner has %v, %v", got, err)
	}
	status, err := g.migration(pando, http.MethodGet)
	if err != nil || !status.BesideEtcd || status.Hashes.AgreedAt.IsZero() || len(status.Members) != 3 {
		t.Fatalf("%+v, %v", status, err)
	}
	for _, m := range status.Members {
		if isPando := m.Name == pando.Name; (m.Program == "pando") != isPando || m.Learner != isPando || m.Version == "" {
			t.Errorf("%+v", m)
		}
	}
	g.promote(pando, first)
	g.agree()

	g.lead(pando)
	etcd := g.addLearner(pando, g.etcd)
	if _, err := g.at(pando).MemberAddAsLearner(g.ctx, []string{"http://127.0.0.1:1"}); !errors.Is(err, rpctypes.ErrTooManyLearners) {
		t.Errorf("a second learner: %v", err)
	}
	if _, err := g.at(pando).MemberUpdate(g.ctx, g.ids[etcd], []string{"http://127.0.0.1:1"}); err == nil {
		t.Error("a learner got other URLs")
	}
	g.promote(etcd, first) // which asks the leader
	g.AwaitReady(etcd)
	g.agree()

	g.lead(first)
	second := g.addLearner(pando, g.pando)
	g.promote(second, pando)
	g.AwaitReady(second)
	g.agree()
}

// TestLeases: renewals and questions reach the leader, whichever program leads.
func TestLeases(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 2)
	etcd, pando := g.Members()[0], g.Members()[1]
	g.exchange(pando, g.pando)
	for _, pair := range [][2]*cluster.Member{{etcd, pando}, {pando, etcd}} {
		leader, follower := pair[0], g.at(pair[1])
		g.lead(leader)
		lease, err := follower.Grant(g.ctx, 600)
		if err != nil {
			t.Fatal(err)
		}
		g.put(leader, "leased", "", clientv3.WithLease(lease.ID))
		if got, err := follower.KeepAliveOnce(g.ctx, lease.ID); err != nil || got.TTL != 600 {
			t.Errorf("%v leads: renewed for %v, %v", leader, got, err)
		}
		got, err := follower.TimeToLive(g.ctx, lease.ID, clientv3.WithAttachedKeys())
		if err != nil || got.TTL < 1 || got.GrantedTTL != 600 || fmt.Sprintf("%s", got.Keys) != "[leased]" {
			t.Errorf("%v leads: %+v, %v", leader, got, err)
		}
		if _, err := follower.KeepAliveOnce(g.ctx, 7); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			t.Errorf("%v leads: an unknown lease: %v", leader, err)
		}
	}
}

// TestThereAndBack: each member becomes a Pando and an etcd again. Each misses so much in between
// that it needs a snapshot, from either program.
func TestThereAndBack(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 3, "--snapshot-count", "1000")
	a, b, c := g.Members()[0], g.Members()[1], g.Members()[2]
	behind := func(m, leader *cluster.Member, program cluster.Binary, says string) {
		t.Helper()
		g.lead(leader)
		m.Stop()
		outrunLog(g.ctx, g.at(leader))
		if leader.Kind() == cluster.Pando { // it keeps more of the log in memory, but not over a restart
			g.exchange(leader, g.pando)
			g.lead(leader)
		}
		start(m, program)
		m.AwaitLog(says)
		g.agree()
	}
	behind(a, b, g.pando, "installed a snapshot")
	g.exchange(b, g.pando)
	g.exchange(c, g.pando)
	g.agree()
	behind(a, b, g.etcd, "snapshot")
	if !strings.Contains(b.Log(), "sending a snapshot") {
		t.Error("the etcd got no snapshot from Pando")
	}
	c.Kill()
	start(c, g.etcd)
	g.exchange(b, g.etcd)
	g.agree()
}

// TestFinish: the mark outlives the last etcd. After its end, etcd is kept out and shares work.
func TestFinish(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 3)
	a, last := g.Members()[0], g.Members()[2]
	share := func() int {
		reply, err := a.Request(cluster.Patience, http.MethodPut, "/v2/shares/s", "")
		if err != nil {
			t.Fatal(err)
		}
		return reply.Status
	}
	g.exchange(a, g.pando)
	if _, err := g.migration(a, http.MethodDelete); err == nil || !strings.Contains(err.Error(), "runs etcd 3.") {
		t.Errorf("finished beside etcd: %v", err)
	}
	g.exchange(g.Members()[1], g.pando)
	g.exchange(last, g.pando)
	if status := share(); status != http.StatusServiceUnavailable {
		t.Errorf("a share under the mark: %d", status)
	}
	server.Eventually(t, "the end of the move", func() error {
		status, err := g.migration(a, http.MethodDelete)
		if err == nil && status.BesideEtcd {
			t.Errorf("%+v", status)
		}
		return err
	})
	if status := share(); status != http.StatusOK {
		t.Errorf("a share afterwards: %d", status)
	}
	g.agree()
	last.Stop()
	launch(last, g.etcd)
	a.AwaitLog("is kept out: this cluster admits only Pando")
	g.put(a, "after", "1")
}

// TestRefusedRequests: Pando proposes nothing that etcd would carry out differently.
func TestRefusedRequests(t *testing.T) {
	t.Parallel()
	g := startEtcds(t, 2)
	etcd, pando := g.Members()[0], g.Members()[1]
	g.exchange(pando, g.pando)
	g.put(pando, "k", "1")
	client := g.at(pando)
	for name, ops := range map[string][]clientv3.Op{
		"future":    {clientv3.OpPut("k", "2"), clientv3.OpGet("k", clientv3.WithRev(1000))},
		"recreated": {clientv3.OpDelete("k", clientv3.WithFromKey()), clientv3.OpPut("k", "2")},
	} {
		if _, err := client.Txn(g.ctx).Then(ops...).Commit(); err == nil {
			t.Errorf("%s: the transaction was taken", name)
		}
	}
	g.agree()
	if got, err := g.at(etcd).Get(g.ctx, "k"); err != nil || string(got.Kvs[0].Value) != "1" {
		t.Errorf("etcd has %v, %v", got, err)
	}
	g.addRoot(pando)
	g.enableAuth(etcd)
	for _, m := range g.Members() {
		if _, err := g.at(m).Authenticate(g.ctx, "root", "secret"); err != nil {
			t.Errorf("the password at %v: %v", m, err)
		}
	}
}

// TestEtcdReturnsAmidWrites: the cluster sets the migration flag when an etcd comes back to two
// Pandos. The writes that a follower has forwarded by then are carried out once.
func TestEtcdReturnsAmidWrites(t *testing.T) {
	t.Parallel()
	g := startRig(t, cluster.Options{Size: 3})
	pandos, etcd := g.Members()[:2], g.Members()[2]
	g.StopAll()
	for _, m := range pandos {
		launch(m, g.pando)
	}
	g.AwaitReady(pandos...)
	leader, follower := pandos[0], pandos[1]
	if g.AwaitLeader(pandos...) != leader {
		leader, follower = follower, leader
	}
	g.Delay(leader, follower, 300*time.Millisecond) // so that writes are always under way

	var posts sync.WaitGroup
	t.Cleanup(posts.Wait)
	stop := server.Repeat(t, 20*time.Millisecond, func(n int) {
		form := keys.Form("value", fmt.Sprint(n))
		// A request may fail. It still must not be carried out twice.
		posts.Go(func() { _, _ = follower.Do(cluster.Request, http.MethodPost, keys.Path("/queue"), form) })
	})
	etcd.Start()
	server.Eventually(t, "the flag", func() error {
		status, err := g.migration(follower, http.MethodGet)
		if err == nil && !status.BesideEtcd {
			return errors.New("it is not set")
		}
		return err
	})
	g.put(follower, "after", "the flag")
	stop()
	posts.Wait()

	g.Heal()
	g.agree()
	queue, err := follower.Get("/queue")
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	queue.Node.Leaves(func(n *keys.Node) {
		if seen[n.Value] {
			t.Errorf("request %s has made a second key, %s", n.Value, n.Key)
		}
		seen[n.Value] = true
	})
}
