//go:build long

package etcd3

import (
	"context"
	"crypto/tls"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/certs"
	"pando/test/harness/server"
)

// secure gives both ports of a site TLS with one CA. It returns the flags for Pando's client.
func (s *site) secure() (flags string) {
	ca := certs.NewAuthority(s.t, "ca")
	own, peer := ca.Sign(s.t, certs.Leaf{Name: "server"}), ca.Sign(s.t, certs.Leaf{Name: "peer"})
	user := ca.Sign(s.t, certs.Leaf{Name: "operator", NoHosts: true})
	s.args = append(s.args, "--cert-file", own.Cert, "--key-file", own.Key, "--trusted-ca-file", ca.File,
		"--peer-cert-file", peer.Cert, "--peer-key-file", peer.Key, "--peer-trusted-ca-file", ca.File)
	s.tls = &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{user.TLS}}
	return fmt.Sprintf(" --ca-file %s --cert-file %s --key-file %s", ca.File, user.Cert, user.Key)
}

// demandsCertificates requires that both ports of a node admit a client with a certificate, and no
// other.
func (s *site) demandsCertificates(n *node) {
	s.t.Helper()
	for _, port := range []string{n.Endpoint, n.Peer} {
		server.Eventually(s.t, port, func() error {
			_, _, err := get(s.tls, port+"/version")
			return err
		})
		if status, _, err := get(&tls.Config{RootCAs: s.tls.RootCAs}, port+"/version"); err == nil {
			s.t.Errorf("%s of %s without a certificate: %d", port, n.options.Name, status)
		}
	}
}

// keepsLeases renews a lease at a follower.
func (s *site) keepsLeases(follower *node) {
	s.t.Helper()
	s.ask(follower, "a renewal", func(ctx context.Context, c *clientv3.Client) error {
		lease, err := c.Grant(ctx, 600)
		if err != nil {
			return err
		}
		renewed, err := c.KeepAliveOnce(ctx, lease.ID)
		if err == nil && renewed.TTL != 600 {
			s.t.Errorf("renewed for %d s", renewed.TTL)
		}
		return err
	})
}

// TestMutualTLS makes a whole move with the flags that kubeadm gives to etcd.
func TestMutualTLS(t *testing.T) {
	t.Parallel()
	s := newSite(t, "--client-cert-auth", "--peer-client-cert-auth", "--snapshot-count", "1000")
	flags := s.secure()
	a := s.begin(1)[0]
	run(t, 0, "migrate check --endpoints "+a.Endpoint+flags, "can move live")
	outrunLog(s.ctx, s.stranger(a))
	b := s.add(a, true)
	s.launch(b, runsPando)
	b.AwaitLog(t, "installed a snapshot", "ready to serve client requests")
	s.demandsCertificates(b)
	s.promote(b, a)
	s.keepsLeases(b)
	all := " --endpoints " + a.Endpoint + "," + b.Endpoint + flags
	run(t, 0, "migrate status"+all, "pando 1.", "etcd 3.", "last agreed")

	s.lead(b)
	s.keepsLeases(a)
	c := s.add(b, true)
	s.start(c, s.etcd)
	b.AwaitLog(t, "sending a snapshot")
	if strings.Contains(b.Log(), "may run pando 1.0") {
		t.Error("Pando has taken etcd for its own earlier release")
	}
	s.promote(c, a)
	s.agree()

	s.exchange(b, s.etcd)
	s.agree()
	for _, n := range s.nodes {
		s.exchange(n, runsPando)
		s.demandsCertificates(n)
	}
	s.agree()
	run(t, 0, "migrate finish"+all, "No live move")
}

// TestCAAlone: etcd demands certificates wherever it is given a CA. So does every Pando of its
// cluster, however it came there, and after the move.
func TestCAAlone(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	flags := s.secure()
	a := s.begin(1)[0]
	s.demandsCertificates(a)
	b := s.add(a, true)
	s.launch(b, runsPando)
	s.demandsCertificates(b)
	s.promote(b, a)
	s.exchange(a, runsPando)
	s.demandsCertificates(a)
	run(t, 0, "migrate finish --endpoints "+a.Endpoint+flags, "No live move")
	s.exchange(b, runsPando)
	s.demandsCertificates(b)
}
