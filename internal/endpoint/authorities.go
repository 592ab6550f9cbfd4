package endpoint

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"pando/urls"
)

// caFiles maps each pool that FollowCAs has made to the name of its file. A tls.Config has no hook for a
// client's CAs, and VerifyConnection is not told the IP address that a certificate has to name.
var caFiles sync.Map

// FollowCAs makes a command trust the CAs in a file. Each new connection reads the file again, so a
// long-running command outlives a change of CA. While the file is unusable, its first contents count.
func FollowCAs(cfg *tls.Config, file string) (err error) {
	cfg.RootCAs, err = readCAs(file)
	if err == nil && isRegular(file) { // a pipe can be read only once
		caFiles.Store(cfg.RootCAs, file)
	}
	return err
}

func readCAs(file string) (*x509.CertPool, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s has no certificate in PEM form", file)
	}
	return pool, nil
}

// CurrentTLS returns a copy of cfg, which may be nil, for one new connection. See FollowCAs.
func CurrentTLS(cfg *tls.Config) *tls.Config {
	cfg = cmp.Or(cfg.Clone(), &tls.Config{})
	if file, followed := caFiles.Load(cfg.RootCAs); followed {
		pool, _ := readCAs(file.(string)) // nil after an error
		cfg.RootCAs = cmp.Or(pool, cfg.RootCAs)
	}
	return cfg
}

// secured adds a handshake with CurrentTLS to dial. A timeout of 0 is none.
func secured(dial urls.Dial, cfg *tls.Config, timeout time.Duration) urls.Dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		plain, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		if timeout > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, timeout)
			defer cancel()
		}
		current := CurrentTLS(cfg)
		host, _, _ := net.SplitHostPort(address) // dial has accepted the address
		current.ServerName = cmp.Or(current.ServerName, host)
		conn := tls.Client(plain, current)
		if err := conn.HandshakeContext(ctx); err != nil {
			_ = plain.Close()
			return nil, err
		}
		return conn, nil
	}
}
