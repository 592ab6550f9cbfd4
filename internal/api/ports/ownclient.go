package ports

import (
	"context"
	"net"
	"net/http"
	"path/filepath"
	"slices"

	"pando/config"
	"pando/internal/cluster/porttls"
	"pando/internal/cluster/start/enroll"
	"pando/internal/host/datadir"
	"pando/internal/network/tlsconfig"
	"pando/internal/network/urls"
	"pando/internal/security/ca"
)

// OwnClient makes an HTTP client that trusts whoever answers at one of the addresses of cfg.
func OwnClient(cfg *config.Config, at config.Listen) (*http.Client, error) {
	t := cfg.ClientTLS
	if t.MadeUp > 0 {
		dir := porttls.SelfSignedDir(cfg, "client")
		t.CertFile, t.KeyFile = filepath.Join(dir, datadir.SelfSignedCert), filepath.Join(dir, datadir.SelfSignedKey)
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
	var transport http.RoundTripper = &http.Transport{TLSClientConfig: c, DisableKeepAlives: true, DialContext: dial}
	if len(cfg.Hosts) > 0 && !slices.Contains(cfg.Hosts, "*") && !at.Secure() {
		transport = whitelisted{transport, cfg.Hosts}
	}
	return &http.Client{Transport: transport}, nil
}

// whitelisted sends requests that pass --host-whitelist, which need not list the listen address.
type whitelisted struct {
	next  http.RoundTripper
	hosts []string
}

// RoundTrip implements http.RoundTripper.
func (w whitelisted) RoundTrip(r *http.Request) (*http.Response, error) {
	if !slices.Contains(w.hosts, r.URL.Hostname()) {
		r = r.Clone(r.Context())
		r.Host = net.JoinHostPort(w.hosts[0], r.URL.Port())
	}
	return w.next.RoundTrip(r)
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
