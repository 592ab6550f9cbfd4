package tlsconfig

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/host/durable"
	"pando/internal/host/fsys"
)

// MadeUp says that a port makes up its certificate, and where it keeps it: in cert.pem and key.pem of a directory, as etcd 3 does.
// A pair that is there is used, whoever has made it, until it is about to expire.
type MadeUp struct {
	Dir   string
	Hosts []string // names and addresses that go into it
	Years int
}

// ErrMakeUp is that no certificate could be made up, or not be written.
var ErrMakeUp = errors.New("cannot generate a self-signed certificate")

func (m *MadeUp) cert() string { return filepath.Join(m.Dir, datadir.SelfSignedCert) }
func (m *MadeUp) key() string  { return filepath.Join(m.Dir, datadir.SelfSignedKey) }

// renewAhead is how much of a made-up certificate's time is left when it is replaced: a tenth, but no more than this.
const renewAhead = 30 * 24 * time.Hour

// due reports whether a certificate is to be made anew.
func (m *MadeUp) due(c *x509.Certificate, now time.Time) bool {
	ahead := min(renewAhead, c.NotAfter.Sub(c.NotBefore)/10)
	return now.After(c.NotAfter.Add(-ahead))
}

// prepare sees to it that there is a pair that can be used. Files that cannot be read are left alone, and reading them says why.
func (s *Source) prepare() error {
	m := s.o.MadeUp
	pair, err := tls.LoadX509KeyPair(m.cert(), m.key())
	switch {
	case errors.Is(err, fs.ErrPermission):
		return nil
	case err == nil && !m.due(pair.Leaf, time.Now()):
		s.log.Warn("the certificate of the "+s.o.Port+" port is self-signed: the traffic is encrypted, and nobody is authenticated by it",
			zap.String("file", m.cert()), zap.String("sha256", fingerprint(pair.Leaf)), zap.Time("expires", pair.Leaf.NotAfter))
		return nil
	}
	return s.selfSign()
}

// selfSign writes a new pair. A crash between the two files leaves one that does not fit, which the next start replaces.
func (s *Source) selfSign() error {
	m := s.o.MadeUp
	leaf, cert, key, err := m.newPair(time.Now())
	if err == nil {
		err = os.MkdirAll(m.Dir, 0o700)
	}
	if err == nil {
		err = errors.Join(durable.WriteFile(fsys.OS, m.key(), key, 0o600), durable.WriteFile(fsys.OS, m.cert(), cert, 0o644))
	}
	if err != nil {
		return fmt.Errorf("%w for --%s: %w", ErrMakeUp, s.flag("auto-tls"), err)
	}
	s.log.Warn("generated a self-signed certificate for the "+s.o.Port+" port: the traffic is encrypted, and nobody is authenticated by it",
		zap.String("file", m.cert()), zap.String("sha256", fingerprint(leaf)), zap.Time("expires", leaf.NotAfter))
	return nil
}

// newPair makes a certificate that signs itself. It is valid from 1970 on, as the clock may be ahead.
func (m *MadeUp) newPair(now time.Time) (leaf *x509.Certificate, cert, key []byte, err error) {
	signer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, nil, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{Organization: []string{"pando"}, CommonName: "made up by --auto-tls"},
		NotBefore: time.Unix(0, 0), NotAfter: now.AddDate(m.Years, 0, 0),
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true,
	}
	for _, host := range slices.Compact(slices.Sorted(slices.Values(m.Hosts))) {
		ip := net.ParseIP(host)
		switch {
		case host == "" || ip != nil && ip.IsUnspecified():
		case ip != nil:
			template.IPAddresses = append(template.IPAddresses, ip)
		default:
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, signer.Public(), signer)
	if err != nil {
		return nil, nil, nil, err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(signer)
	if err != nil {
		return nil, nil, nil, err
	}
	leaf, err = x509.ParseCertificate(der)
	return leaf, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), err
}

// certificate is the port's own as it is now. One that was made up is renewed here when its time comes: its files are looked at
// again within a second.
func (s *Source) certificate() *tls.Certificate {
	pair := s.pair.get()
	now := time.Now()
	if s.o.MadeUp == nil || !s.o.MadeUp.due(pair.Leaf, now) || !s.renewing.TryLock() {
		return pair
	}
	defer s.renewing.Unlock()
	if now.Sub(s.renewed) < time.Minute {
		return pair // the new one is about to be read, or could not be written
	}
	s.renewed = now
	if err := s.selfSign(); err != nil {
		s.log.Warn("the certificate of the "+s.o.Port+" port stays, which expires soon", zap.Error(err))
	}
	return pair
}

// fingerprint identifies a certificate. People compare it to make sure that they talk to the right server.
func fingerprint(c *x509.Certificate) string { return fmt.Sprintf("%x", sha256.Sum256(c.Raw)) }
