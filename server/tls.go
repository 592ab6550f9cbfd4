package server

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/fsys"
	"pando/internal/cluster/ca"
	"pando/internal/cluster/enroll"
	"pando/internal/host"
	"pando/internal/host/datadir"
	"pando/tlsconfig"
	"pando/urls"
)

// certificates are those of the two ports. The peer port's are for connections to other members, too.
type certificates struct{ clients, peers *tlsconfig.Source }

// demands say whether a port that has only a CA demands certificates; nil: it does not.
// addresses says whether a peer's certificate has to name the address that it connects from.
type demands struct {
	clients, peers, addresses func(context.Context) bool
	// These are Accept and CatchUp of tlsconfig.Options, for the client port of a self-managed member.
	acceptClient func(*x509.Certificate) error
	catchUp      func(context.Context, *x509.Certificate)
}

// enforce closes connections whose certificate stops being enough, until ctx ends.
func (s *service) enforce(ctx context.Context, c certificates) {
	s.wg.Go(func() { c.clients.Enforce(ctx) })
	s.wg.Go(func() { c.peers.Enforce(ctx) })
}

// loadCertificates reads the files that the flags name. Nothing is bound before they are found good, and no data touched; a
// certificate that is made up is written below the data directory.
func loadCertificates(cfg *config.Config, log *zap.Logger, d demands) (c certificates, err error) {
	if c.peers, err = loadPort(cfg, "peer", cfg.PeerTLS, cfg.ListenPeer, d, log); err != nil {
		return c, err
	}
	c.clients, err = loadPort(cfg, "client", cfg.ClientTLS, cfg.ListenClient, d, log)
	return c, err
}

func loadPort(cfg *config.Config, port string, t config.TLS, listen []config.Listen, d demands, log *zap.Logger) (*tlsconfig.Source, error) {
	demand, addresses := d.peers, d.addresses
	if port == "client" {
		demand, addresses = d.clients, nil
	}
	o := tlsconfig.Options{
		Port: port, CertFile: t.CertFile, KeyFile: t.KeyFile, TrustedCAFile: t.TrustedCAFile, CAFile: t.CAFile,
		ClientCertAuth: t.ClientCertAuth, ClientCertFile: t.ClientCertFile, ClientKeyFile: t.ClientKeyFile,
		CRLFile: t.CRLFile, AllowedCNs: t.AllowedCNs, AllowedHostnames: t.AllowedHostnames,
		MinVersion: t.MinVersion, MaxVersion: t.MaxVersion, CipherSuites: t.CipherSuites, Hosts: t.Hosts, Logger: log,
	}
	if cfg.SelfManaged() {
		useOwnCertificates(&o, cfg, d)
	}
	if t.CAAlone() {
		o.Demand = demand
	}
	if t.ComparesAddresses() {
		o.CheckAddress = addresses
	}
	if t.MadeUp > 0 {
		o.MadeUp = &tlsconfig.MadeUp{Dir: madeUpFor(cfg, port), Hosts: namesOf(t, listen), Years: t.MadeUp}
	}
	s, err := tlsconfig.Load(o)
	if errors.Is(err, tlsconfig.ErrMakeUp) {
		err = fsys.Advise(host.FS(), err, cfg.DataDir)
	}
	return s, err
}

// namesOf are the names under which a port can be reached, as far as the flags tell.
func namesOf(t config.TLS, listen []config.Listen) []string {
	names := append([]string{"localhost", "127.0.0.1", "::1"}, t.Hosts...)
	for _, l := range listen {
		if host, _, err := net.SplitHostPort(l.Address); err == nil {
			names = append(names, host)
		}
	}
	if name, err := os.Hostname(); err == nil {
		names = append(names, name)
	}
	return names
}

// reportRefused has a port log, now and then, why the TLS handshakes of those who connect fail.
func reportRefused(port *http.Server, certs *tlsconfig.Source) {
	follow := port.ConnState
	port.ConnState = func(c net.Conn, state http.ConnState) {
		follow(c, state)
		certs.ConnState(c, state)
	}
}

// clientProtocols are those that clients may choose by ALPN, the best first.
var clientProtocols = []string{"h2", "http/1.1"}

// peerClient makes the HTTP client for what is asked of members outside of the transport: before there is one, or by a
// program that is not a member.
func (c certificates) peerClient(dialTimeout time.Duration) *http.Client {
	dialer := &net.Dialer{Timeout: dialTimeout}
	transport := c.peers.Transport(dialer.DialContext)
	transport.DisableKeepAlives = true
	return &http.Client{Transport: transport}
}

// OwnClient makes an HTTP client for requests to the server on this machine that has the same configuration: whoever answers there
// is taken for it, whatever name its certificate is for, and is shown that certificate. at is one of the addresses that are
// listened on.
func OwnClient(cfg *config.Config, at config.Listen) (*http.Client, error) {
	t := cfg.ClientTLS
	if t.MadeUp > 0 {
		dir := madeUpFor(cfg, "client")
		t.CertFile, t.KeyFile = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	}
	if dir := enroll.DirOf(cfg.DataDir); cfg.SelfManaged() { // whose server certificate is no client's
		t.CertFile, t.KeyFile = dir.CertFile(ca.RootPair), dir.KeyFile(ca.RootPair)
	}
	certs, err := tlsconfig.Load(tlsconfig.Options{
		Port: "client", CertFile: t.CertFile, KeyFile: t.KeyFile, MinVersion: t.MinVersion, MaxVersion: t.MaxVersion, CipherSuites: t.CipherSuites,
	})
	if err != nil {
		return nil, err
	}
	c := certs.Client()
	c.InsecureSkipVerify = true
	dial := dialOwn
	if at.File != "" {
		dial = dialFile(at.File)
	}
	return &http.Client{Transport: &http.Transport{TLSClientConfig: c, DisableKeepAlives: true, DialContext: dial}}, nil
}

// dialOwn connects to where the server listens for the address: see resolve.
func dialOwn(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := urls.Resolve(ctx, host)
	if err != nil {
		return nil, err
	}
	var d net.Dialer
	return d.DialContext(ctx, network, net.JoinHostPort(ips[0], port))
}

func madeUpFor(cfg *config.Config, port string) string {
	return filepath.Join(cfg.DataDir, datadir.SelfSigned, port)
}
