//go:build long

package etcd3

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/certs"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// startOld starts etcd 3.2 or 3.3 as their users do: no member gets --enable-v2.
func startOld(t *testing.T, version string, o cluster.Options) *rig {
	t.Helper()
	o.Binary, o.Direct, o.NoV2 = cluster.At(t, need.OldEtcd(t, version)), true, true
	g := startRig(t, o)
	for _, m := range g.Members() {
		g.awaitPage(m.Endpoint+"/version", http.StatusOK, `"etcdcluster":"`+version)
	}
	return g
}

// withOld runs a test on a cluster of etcd 3.2, and on a cluster of etcd 3.3.
func withOld(t *testing.T, o cluster.Options, test func(*testing.T, *rig)) {
	t.Parallel()
	for _, version := range []string{"3.2", "3.3"} {
		t.Run(version, func(t *testing.T) { test(t, startOld(t, version, o)) })
	}
}

// restartAs stops all members, and waits until another program serves on each.
func (g *rig) restartAs(program cluster.Binary) {
	g.t.Helper()
	g.StopAll()
	for _, m := range g.Members() {
		launch(m, program)
	}
	g.AwaitReady(g.Members()...)
}

// refuses requires that a request fails with a text.
func (g *rig) refuses(m *cluster.Member, text string, request func(context.Context, *clientv3.Client) error) {
	g.t.Helper()
	if err := g.try(m, request); !strings.Contains(fmt.Sprint(err), text) {
		g.t.Errorf("%s responds with %v, not with %q", m.Name, err, text)
	}
}

func putV3(ctx context.Context, c *clientv3.Client) error {
	_, err := c.Put(ctx, "k", "1")
	return err
}

func TestOldEtcdMovesLiveAndBack(t *testing.T) {
	withOld(t, cluster.Options{Size: 3}, func(t *testing.T, g *rig) {
		a := g.Members()[0]
		at := " --endpoints " + a.Endpoint
		g.put(a, "tried", "once")
		_, err := g.at(a).Delete(g.ctx, "tried")
		must.Succeed(t, err)
		g.agreeInV2()
		run(t, 0, "migrate check"+at, "can move live", "refuses v3 writes")
		g.exchange(a, g.pando)
		run(t, 0, "migrate status"+at, "agree on m0, m1 and m2", "can be exchanged")
		run(t, 0, "migrate check"+at, "runs Pando already")
		g.refuses(a, "read-only", putV3)
		g.refuses(a, "no learners", func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.MemberAddAsLearner(ctx, []string{g.Spare().PeerURL})
			return err
		})
		joined := g.add(a, false)
		start(joined, g.pando)
		g.agreeInV2()
		g.remove(joined, a)
		for _, program := range []cluster.Binary{g.pando, g.etcd, g.pando} {
			for _, m := range g.Members() {
				g.exchange(m, program)
				g.agreeInV2()
			}
		}
		run(t, 0, "migrate finish"+at, "has finished the move")
		g.agree()
	})
}

// TestOldEtcdExchangesSnapshots: each program catches up by a snapshot of the other program.
func TestOldEtcdExchangesSnapshots(t *testing.T) {
	withOld(t, cluster.Options{Size: 3, Args: []string{"--snapshot-count", "1000"}}, func(t *testing.T, g *rig) {
		a, b, c := g.Members()[0], g.Members()[1], g.Members()[2]
		outrun := func() {
			var writers sync.WaitGroup
			for w := range 40 {
				writers.Go(func() {
					for done := 0; done < 165 && g.ctx.Err() == nil; {
						if _, err := b.Put(fmt.Sprint("/many/", w), fmt.Sprint(done)); err == nil {
							done++
						}
					}
				})
			}
			writers.Wait()
		}
		a.Stop()
		outrun()
		start(a, g.pando)
		a.AwaitLog("installed a snapshot")
		g.exchange(b, g.pando)
		c.Stop()
		outrun()
		g.exchange(a, g.pando) // Pando keeps more of the log in memory, but not over a restart
		g.exchange(b, g.pando)
		start(c, g.etcd)
		c.AwaitLog("finished applying incoming snapshot")
		g.exchange(c, g.etcd)
		g.exchange(a, g.etcd)
		g.agreeInV2()
	})
}

// TestOldEtcdWithV3MovesStopped: no live move begins, whichever way Pando arrives.
func TestOldEtcdWithV3MovesStopped(t *testing.T) {
	withOld(t, cluster.Options{Size: 3}, func(t *testing.T, g *rig) {
		a, b, c := g.Members()[0], g.Members()[1], g.Members()[2]
		lease, err := g.at(a).Grant(g.ctx, 600)
		must.Succeed(t, err)
		run(t, 0, "migrate check --endpoints "+a.Endpoint, "lease")
		run(t, 0, "migrate check --endpoints "+a.Endpoint+" --data-dir "+a.Dir, "can move stopped", "has leases")
		_, err = g.at(a).Revoke(g.ctx, lease.ID)
		must.Succeed(t, err)

		g.agreeInV2()
		c.Stop()
		g.put(a, "k", "1")
		run(t, 4, "migrate check --endpoints "+a.Endpoint, "not ready for its stopped move", "has v3 keys")
		launch(c, g.pando) // its directory lacks the key
		c.Process().Exits(t, 1, "has v3 keys")
		start(c, g.etcd)
		a.Stop()
		g.refusedStart(a, "has v3 keys")
		start(a, g.etcd)
		joined := g.add(b, false)
		for range 2 {
			launch(joined, g.pando)
			joined.Process().Exits(t, 1, "has v3 keys")
		}
		g.remove(joined, b)
		g.agreeInV2()

		g.StopAll()
		launch(a, g.pando)
		start(b, g.pando)
		g.put(a, "before the last member", "1")
		launch(c, g.etcd)
		a.AwaitLog("is kept out", "admits only Pando")
		c.Kill()
		start(c, g.pando)
		g.agree()
		g.restartAs(g.etcd)
		g.agreeInV2()
	})
}

// moveMajority makes a stopped move, in which the other members stay down.
func (g *rig) moveMajority(program cluster.Binary) (moved, late []*cluster.Member) {
	g.t.Helper()
	g.agreeInV2()
	g.KillAll()
	majority := len(g.Members())/2 + 1
	moved, late = g.Members()[:majority], g.Members()[majority:]
	for _, m := range moved {
		launch(m, program)
	}
	for _, m := range moved {
		m.AwaitLog("ready to serve client requests")
	}
	return moved, late
}

// TestStoppedMoveFromOldEtcdHasNoLimits, although two members of five start etcd again.
func TestStoppedMoveFromOldEtcdHasNoLimits(t *testing.T) {
	withOld(t, cluster.Options{Size: 5}, func(t *testing.T, g *rig) {
		moved, late := g.moveMajority(g.pando)
		a := moved[0]
		for _, m := range late {
			launch(m, g.etcd)
		}
		g.exchange(a, g.pando)
		for _, m := range moved {
			m.AwaitLog("is kept out")
		}
		late[0].Kill()
		launch(late[0], g.pando)
		late[0].Process().Exits(t, 1, "stop etcd on all members")

		g.ask(a, "a nested transaction", func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.Txn(ctx).Then(clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut("k", "1")}, nil)).Commit()
			return err
		})
		a.MustPut("/binary", "\xff")
		g.root = "not-for-the-log"
		for _, command := range []string{"user add root:" + g.root, "user grant-role root root", "auth enable"} {
			server.RealEtcdctl(t, "3", strings.Fields("--endpoints "+a.Endpoint+" "+command)...)
		}
		logs, _ := filepath.Glob(a.Dir + "/member/wal/*.wal")
		if bytes.Contains(must.Read(t, logs[len(logs)-1]), []byte(g.root)) {
			t.Error("the log has the password")
		}
		late[1].Kill()
		for _, m := range late {
			start(m, g.pando)
		}
		g.agree()
	})
}

// TestLeaseExpiresWhileEtcd32Stops: the member that stopped first gets that entry from a Pando.
func TestLeaseExpiresWhileEtcd32Stops(t *testing.T) {
	t.Parallel()
	g := startOld(t, "3.2", cluster.Options{Size: 3})
	a, b := g.Members()[0], g.Members()[1]
	lease, err := g.at(b).Grant(g.ctx, 5)
	must.Succeed(t, err)
	g.put(b, "k", "1", clientv3.WithLease(lease.ID))
	a.Stop()
	for _, command := range []string{"user add root:secret", "user grant-role root root", "auth enable"} {
		server.RealEtcdctl(t, "3", strings.Fields("--endpoints "+b.Endpoint+" "+command)...)
	}
	g.root = "secret"
	g.ask(b, "the expiry", func(ctx context.Context, c *clientv3.Client) error {
		found, err := c.Get(ctx, "k")
		if err == nil && found.Count > 0 {
			return errors.New("the key is still there")
		}
		return err
	})
	g.restartAs(g.pando)
	g.agree()
}

// TestPandoStartsBeforeOldEtcd: the member was down, and finds no etcd at its start.
func TestPandoStartsBeforeOldEtcd(t *testing.T) {
	t.Parallel()
	for _, usesV3 := range []bool{true, false} {
		g := startOld(t, "3.3", cluster.Options{Size: 3})
		a, b := g.Members()[0], g.Members()[1]
		g.put(a, "tried", "once")
		_, err := g.at(a).Delete(g.ctx, "tried")
		must.Succeed(t, err)
		a.Stop()
		if usesV3 {
			g.put(b, "k", "1")
		}
		g.KillAll()
		launch(a, g.pando)
		g.awaitPage(a.Endpoint+"/v2/keys/", http.StatusOK, "")
		b.Launch()
		if usesV3 {
			a.Process().Exits(t, 1, "has v3 keys")
		} else {
			a.AwaitLog("etcd 3.3 runs in this cluster")
		}
	}
}

// TestV3AtAnOldEtcdDuringTheMove: keys do not hold the move up, and passwords leave a way to finish it.
func TestV3AtAnOldEtcdDuringTheMove(t *testing.T) {
	withOld(t, cluster.Options{Size: 3}, func(t *testing.T, g *rig) {
		a, b, c := g.Members()[0], g.Members()[1], g.Members()[2]
		g.exchange(a, g.pando)
		g.put(c, "k", "1")
		g.exchange(b, g.pando)
		for _, command := range []string{"user add root:secret", "user grant-role root root", "auth enable"} {
			server.RealEtcdctl(t, "3", strings.Fields("--endpoints "+c.Endpoint+" "+command)...)
		}
		g.agreeInV2()
		g.exchange(c, g.pando) // no etcd is left to refuse
		run(t, 0, "migrate finish -u root:secret --endpoints "+a.Endpoint, "has finished the move")
		g.root = "secret"
		g.agree()
		g.agreeInV2()
	})
}

// TestOldEtcdWithCAAlone: these versions demand no certificate for a CA alone, so Pando needs the flags
// that waive it.
func TestOldEtcdWithCAAlone(t *testing.T) {
	ca := certs.NewAuthority(t, "ca")
	own := ca.Sign(t, certs.Leaf{Name: "member"})
	args := slices.Concat(own.Flags("--trusted-ca-file", ca.File), own.PeerFlags("--peer-trusted-ca-file", ca.File),
		[]string{"--client-cert-auth=false", "--peer-client-cert-auth=false"})
	strangers := &tls.Config{RootCAs: ca.Client().RootCAs}
	withOld(t, cluster.Options{Size: 2, TLS: strangers, PeerTLS: true, Args: args}, func(t *testing.T, g *rig) {
		run(t, 0, "migrate check --ca-file "+ca.File+" --endpoints "+g.Members()[0].Endpoint, "can move live")
		for _, m := range g.Members() {
			g.exchange(m, g.pando)
			g.awaitPage(m.PeerURL+"/version", http.StatusOK, "pando")
			g.agreeInV2()
		}
	})
}

// TestBackToOldEtcdWithAnUnstartedMember: etcd would panic if it replayed the member's entry.
func TestBackToOldEtcdWithAnUnstartedMember(t *testing.T) {
	withOld(t, cluster.Options{Size: 1}, func(_ *testing.T, g *rig) {
		g.restartAs(g.pando)
		g.Removed(g.add(g.Members()[0], false))
		g.restartAs(g.etcd)
		g.agreeInV2()
	})
}

// TestCorruptionCheckOfEtcd33: the check cannot ask a Pando, and raises no alarm for that.
func TestCorruptionCheckOfEtcd33(t *testing.T) {
	t.Parallel()
	g := startOld(t, "3.3", cluster.Options{
		Size: 3, Args: []string{"--experimental-initial-corrupt-check", "--experimental-corrupt-check-time", "1s"},
	})
	a, b := g.Members()[0], g.Members()[1]
	g.exchange(a, g.pando)
	g.exchange(b, g.etcd)
	g.lead(b)
	failures := func() int {
		return strings.Count(b.Log(), "hash-kv error") + strings.Count(b.Log(), "for hash checking")
	}
	before := failures()
	server.Until(t, "two periodic checks", func() bool { return failures() >= before+2 })
	if alarms, err := g.at(b).AlarmList(g.ctx); err != nil || len(alarms.Alarms) > 0 {
		t.Errorf("the alarms: %v, %v", alarms, err)
	}
	g.agreeInV2()
}
