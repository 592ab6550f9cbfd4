//go:build long

package etcd3

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/certs"
	"pando/test/harness/cluster"
)

// startSecure starts one etcd whose ports both have TLS with one CA. The flags are for Pando's client.
func startSecure(t *testing.T, args ...string) (g *rig, flags string) {
	ca := certs.NewAuthority(t, "ca")
	own, peer := ca.Sign(t, certs.Leaf{Name: "server"}), ca.Sign(t, certs.Leaf{Name: "peer"})
	user := ca.Sign(t, certs.Leaf{Name: "operator", NoHosts: true})
	g = startRig(t, cluster.Options{
		Size: 1, Direct: true, NoV2: true, TLS: ca.Client(user), PeerTLS: true,
		Args: slices.Concat(args, own.Flags("--trusted-ca-file", ca.File), peer.PeerFlags("--peer-trusted-ca-file", ca.File)),
	})
	return g, fmt.Sprintf(" --ca-file %s --cert-file %s --key-file %s", ca.File, user.Cert, user.Key)
}

// demandsCertificates requires that both ports of a member admit a client with a certificate, and no
// other.
func (g *rig) demandsCertificates(m *cluster.Member) {
	g.t.Helper()
	for _, port := range []string{m.Endpoint, m.PeerURL} {
		g.awaitPage(port+"/version", http.StatusOK, "")
		if status, _, err := get(&tls.Config{RootCAs: g.options.TLS.RootCAs}, port+"/version"); err == nil {
			g.t.Errorf("%s of %s without a certificate: %d", port, m.Name, status)
		}
	}
}

// keepsLeases renews a lease at a follower.
func (g *rig) keepsLeases(follower *cluster.Member) {
	g.t.Helper()
	g.ask(follower, "a renewal", func(ctx context.Context, c *clientv3.Client) error {
		lease, err := c.Grant(ctx, 600)
		if err != nil {
			return err
		}
		renewed, err := c.KeepAliveOnce(ctx, lease.ID)
		if err == nil && renewed.TTL != 600 {
			g.t.Errorf("renewed for %d s", renewed.TTL)
		}
		return err
	})
}

// TestMutualTLS makes a whole move with the flags that kubeadm gives to etcd.
func TestMutualTLS(t *testing.T) {
	t.Parallel()
	g, flags := startSecure(t, "--client-cert-auth", "--peer-client-cert-auth", "--snapshot-count", "1000")
	a := g.Members()[0]
	run(t, 0, "migrate check --endpoints "+a.Endpoint+flags, "can move live")
	outrunLog(g.ctx, g.at(a))
	b := g.addLearner(a, g.pando)
	b.Process().AwaitLog(t, "installed a snapshot", "ready to serve client requests")
	g.demandsCertificates(b)
	g.promote(b, a)
	g.keepsLeases(b)
	all := " --endpoints " + a.Endpoint + "," + b.Endpoint + flags
	run(t, 0, "migrate status"+all, "pando 1.", "etcd 3.", "last agreed", "not compared: the v2 API is off")
	if strings.Contains(b.Log(), "the v2 API is off;") {
		t.Error("the status has left a warning of a v2 client")
	}

	g.lead(b)
	g.keepsLeases(a)
	c := g.add(b, true)
	start(c, g.etcd)
	b.AwaitLog("sending a snapshot")
	if strings.Contains(b.Log(), "may run pando 1.0") {
		t.Error("Pando has taken etcd for its own earlier release")
	}
	g.promote(c, a)
	g.agree()

	g.exchange(b, g.etcd)
	g.agree()
	for _, m := range g.Members() {
		g.exchange(m, g.pando)
		g.demandsCertificates(m)
	}
	g.agree()
	run(t, 0, "migrate finish"+all, "No live move")
}

// TestCAAlone: etcd demands certificates wherever it is given a CA. So does every Pando of its
// cluster, however it came there, and after the move.
func TestCAAlone(t *testing.T) {
	t.Parallel()
	g, flags := startSecure(t)
	a := g.Members()[0]
	g.demandsCertificates(a)
	b := g.addLearner(a, g.pando)
	g.demandsCertificates(b)
	// The ports respond before a member has started, and `migrate finish` waits only briefly for that.
	const started = "ready to serve client requests"
	b.AwaitLog(started)
	g.promote(b, a)
	g.exchange(a, g.pando)
	g.demandsCertificates(a)
	a.AwaitLog(started)
	run(t, 0, "migrate finish --endpoints "+a.Endpoint+flags, "has finished the move")
	g.exchange(b, g.pando)
	g.demandsCertificates(b)
}
