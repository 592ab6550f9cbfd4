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

	"pando/internal/network/urls"
)

// caFiles maps each pool that caFile.follow has made to its caFile. A tls.Config has no hook for a
// client's CAs, and VerifyConnection is not told the IP address that a certificate has to name.
var caFiles sync.Map

// FollowCAs makes a command trust the CAs in a file. Each new connection reads the file again, so a
// long-running command outlives a change of CA. While the file is unusable, its first contents count.
func FollowCAs(cfg *tls.Config, file string) (err error) {
	cfg.RootCAs, err = caFile{file, x509.NewCertPool()}.follow()
	return err
}

// FollowExtraCAs is like FollowCAs, but returns a pool that has the system's CAs too.
func FollowExtraCAs(file string) (*x509.CertPool, error) {
	system, _ := x509.SystemCertPool() // nil after an error
	return caFile{file, cmp.Or(system, x509.NewCertPool())}.follow()
}

type caFile struct {
	name   string
	others *x509.CertPool // trusted in addition to the file's CAs
}

func (f caFile) follow() (*x509.CertPool, error) {
	pool, err := f.read()
	if err == nil && isRegular(f.name) { // a pipe can be read only once
		caFiles.Store(pool, f)
	}
	return pool, err
}

func (f caFile) read() (*x509.CertPool, error) {
	text, err := os.ReadFile(f.name)
	if err != nil {
		return nil, err
	}
	pool := f.others.Clone()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s has no certificate in PEM form", f.name)
	}
	return pool, nil
}

// CurrentTLS returns a copy of cfg, which may be nil, for one new connection. See FollowCAs.
func CurrentTLS(cfg *tls.Config) *tls.Config {
	cfg = cmp.Or(cfg.Clone(), &tls.Config{})
	if file, followed := caFiles.Load(cfg.RootCAs); followed {
		pool, _ := file.(caFile).read() // nil after an error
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
