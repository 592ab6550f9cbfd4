package ports

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/cluster/start/enroll"
	"pando/internal/host"
	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/internal/monitoring/metrics"
	"pando/internal/network/endpoint"
	"pando/internal/network/tlsconfig"
	"pando/internal/security/ca"
)

// Restrictions know which rules for certificates a member has inherited from etcd 3.
type Restrictions interface {
	ComparesAddresses() bool
}

// Enrollment judges the clients of a self-managed member, as Accept and CatchUp of tlsconfig.Options.
// It also knows when the cluster's certificates expire.
type Enrollment interface {
	AcceptClient(*x509.Certificate) error
	AwaitClient(context.Context, *x509.Certificate)
	ClientDue(*x509.Certificate) time.Time
	Revoked(*x509.Certificate) bool
	CertificateEnds() []metrics.Certificate
}

// Enforce hands over what the handshakes of a member ask. From now on a connection is closed when its
// certificate stops being enough.
func (p *Ports) Enforce(r Restrictions, e Enrollment) {
	p.restrictions, p.enrollment = r, e
	p.wg.Go(func() { p.clients.certs.Enforce(p.life) })
	p.wg.Go(func() { p.peers.certs.Enforce(p.life) })
	p.wg.Go(p.keepReviewingCertificates)
}

// Unguarded reports which ports have a CA, but demand no certificate.
func (p *Ports) Unguarded() (client, peer bool) {
	return p.clients.anySecure() && p.cfg.ClientTLS.IgnoresCA(), p.peers.anySecure() && p.cfg.PeerTLS.IgnoresCA()
}

func (p *Ports) loadCertificates(kind Kind) (err error) {
	cfg := p.cfg
	client := p.tlsOptions("client", cfg.ClientTLS, cfg.ListenClient)
	peer := p.tlsOptions("peer", cfg.PeerTLS, cfg.ListenPeer)
	if cfg.SelfManaged() {
		useOwnCertificates(&client, &peer, enroll.DirOf(cfg.DataDir))
	}
	if kind == Member {
		p.askMember(&client, &peer)
	}
	if p.peers.certs, err = tlsconfig.Load(peer); err == nil {
		p.clients.certs, err = tlsconfig.Load(client)
	}
	p.metrics.certs, p.presented.Revoked = p.clients.certs, p.revoked
	if errors.Is(err, tlsconfig.ErrMakeUp) {
		err = fsys.Advise(host.FS(), err, cfg.DataDir)
	}
	return err
}

func (p *Ports) tlsOptions(port string, t config.TLS, listen []config.Listen) tlsconfig.Options {
	o := tlsconfig.Options{
		Port: port, CertFile: t.CertFile, KeyFile: t.KeyFile, TrustedCAFile: t.TrustedCAFile, CAFile: t.CAFile,
		ClientCertAuth: t.DemandsCertificates(), ClientCertFile: t.ClientCertFile, ClientKeyFile: t.ClientKeyFile,
		CRLFile: t.CRLFile, AllowedCNs: t.AllowedCNs, AllowedHostnames: t.AllowedHostnames,
		MinVersion: t.MinVersion, MaxVersion: t.MaxVersion, CipherSuites: t.CipherSuites, Hosts: t.Hosts, Logger: p.log,
	}
	if t.MadeUp > 0 {
		o.MadeUp = &tlsconfig.MadeUp{Dir: selfSignedDir(p.cfg, port), Hosts: namesOf(t, listen), Years: t.MadeUp}
	}
	return o
}

// useOwnCertificates points the ports of a self-managed member to its files.
func useOwnCertificates(client, peer *tlsconfig.Options, dir ca.Dir) {
	client.CertFile, client.KeyFile = dir.CertFile(ca.ServerPair), dir.KeyFile(ca.ServerPair)
	peer.CertFile, peer.KeyFile = dir.CertFile(ca.MemberPair), dir.KeyFile(ca.MemberPair)
	client.TrustedCAFile, peer.TrustedCAFile = dir.CertFile(ca.CAPair), dir.CertFile(ca.CAPair)
	peer.Accept, peer.Anonymous = enroll.AcceptPeer, enroll.Protocol
	client.Hint = "a client needs the CA's certificate and one of its own, and its clock has to be right: " +
		"`pando env` names root's, and `pando cert` makes others"
	peer.Hint = "only members with this cluster's CA belong on this port. Compare the clocks of both machines first: " +
		"a wrong one makes certificates invalid. If they agree and this goes on, there are two clusters: one machine " +
		"has lost its data and begun a new cluster with --init, or was left out of a restore. Find out which has your keys; " +
		"move the other's directory aside, and start it with --join"
}

// askMember has handshakes ask the member's state where the flags leave a question open.
func (p *Ports) askMember(client, peer *tlsconfig.Options) {
	if p.cfg.PeerTLS.ComparesAddresses() {
		peer.CheckAddress = func() bool { return p.restrictions.ComparesAddresses() }
	}
	if p.cfg.SelfManaged() {
		client.Accept = func(c *x509.Certificate) error { return p.enrollment.AcceptClient(c) }
		p.presented.Due = func(c *x509.Certificate) time.Time { return p.enrollment.ClientDue(c) }
		client.CatchUp = func(ctx context.Context, c *x509.Certificate) { p.enrollment.AwaitClient(ctx, c) }
	}
}

// ReloadCertificates has both ports read their files.
func (p *Ports) ReloadCertificates() {
	p.clients.certs.Reload()
	p.peers.certs.Reload()
}

// PeerTLS has the certificates for connections to members.
func (p *Ports) PeerTLS() *tlsconfig.Source { return p.peers.certs }

// clientProtocols are those that clients may choose by ALPN, the best first.
var clientProtocols = []string{"h2", "http/1.1"}

// PeerClient makes the HTTP client for what is asked of members outside of the transport: before there is one, or by a
// program that is not a member.
func (p *Ports) PeerClient(dialTimeout time.Duration) *http.Client {
	dialer := &net.Dialer{Timeout: dialTimeout}
	transport := p.peers.certs.Transport(host.Dialer(p.network, dialer))
	transport.DisableKeepAlives = true
	return &http.Client{Transport: transport, CheckRedirect: endpoint.KeepLogin}
}

// EarlyPeerClient is PeerClient before the ports are bound, for a member that is not self-managed.
func EarlyPeerClient(cfg *config.Config, dialTimeout time.Duration) (*http.Client, error) {
	p := &Ports{cfg: cfg, log: zap.NewNop()}
	if err := p.loadCertificates(Waiting); err != nil {
		return nil, err
	}
	return p.PeerClient(dialTimeout), nil
}

// TryCertificates loads the certificates as a start does, but creates no self-signed certificate. It
// returns those of the peer port even if the client port fails.
func TryCertificates(cfg config.Config, log *zap.Logger) (peers *tlsconfig.Source, err error) {
	cfg.ClientTLS.MadeUp, cfg.PeerTLS.MadeUp = 0, 0
	p := &Ports{cfg: &cfg, log: log}
	err = p.loadCertificates(Waiting)
	return p.peers.certs, err
}

func selfSignedDir(cfg *config.Config, port string) string {
	return filepath.Join(cfg.DataDir, datadir.SelfSigned, port)
}
