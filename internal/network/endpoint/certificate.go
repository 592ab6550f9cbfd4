package endpoint

import (
	"crypto/tls"
	"os"
	"sync/atomic"
)

// FollowCertificate makes a client show the certificate in these files. Each handshake reads the files
// again, so a long-running command outlives a renewal. The last good pair stays in use while the files
// are missing or do not match.
func FollowCertificate(cfg *tls.Config, certFile, keyFile string) error {
	var current atomic.Pointer[tls.Certificate]
	load := func() error {
		pair, err := tls.LoadX509KeyPair(certFile, keyFile)
		if err == nil {
			current.Store(&pair)
		}
		return err
	}
	if err := load(); err != nil {
		return err
	}
	cfg.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if isRegular(certFile) && isRegular(keyFile) { // a pipe can be read only once
			_ = load()
		}
		pair := current.Load()
		if request.SupportsCertificate(pair) != nil {
			return &tls.Certificate{}, nil // as crypto/tls does: the server may accept a client without one
		}
		return pair, nil
	}
	return nil
}

func isRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
