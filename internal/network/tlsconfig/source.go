package tlsconfig

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/internal/logging"
	"pando/internal/network/envproxy"
)

// Options are the certificate flags of one port.
type Options struct {
	// Port is "client" or "peer". Members use the certificate of the peer port for the connections that they make, too.
	Port string

	CertFile, KeyFile     string // both or neither; without them there is no TLS on the port
	TrustedCAFile, CAFile string // bundles, the second by its deprecated flag; without any: the system's authorities
	ClientCertAuth        bool   // who connects has to show a certificate
	// CheckAddress is asked at each handshake whether a certificate counts only from the addresses that it names; nil: never.
	CheckAddress func() bool

	MadeUp *MadeUp // where the port's certificate is made up, instead of CertFile and KeyFile; nil: it is not
	// Both or neither: the certificate for connections that are made, if it is not the port's.
	ClientCertFile, ClientKeyFile string

	// Of those whom the authorities vouch for only some are let in, and connected to: who is not on a revocation list, and has
	// one of these names and is for one of these hosts, as far as there are any.
	CRLFile                      string
	AllowedCNs, AllowedHostnames []string

	// Accept says why a certificate that the authorities vouch for is refused, at either end; nil: none is.
	Accept func(*x509.Certificate) error
	// CatchUp is for an Accept whose verdict changes. It may hold up the handshake of somebody who connects until the
	// verdict is known, and Enforce asks Accept again about open connections.
	CatchUp func(context.Context, *x509.Certificate)
	// Hint takes the place of all advice about a certificate that is missing or of an unknown CA, for a port whose files
	// no flag names; "": there is none.
	Hint string
	// Anonymous is a protocol of ALPN. Somebody who offers it is not asked for a certificate, and speaks HTTP/1.1: the
	// port's handler has to look at the verified chains of each request. "": there is none.
	Anonymous string

	MinVersion   uint16   // tls.VersionTLS10 and so on; 0: Go's choice
	MaxVersion   uint16   // 0: the newest
	CipherSuites []uint16 // of TLS up to 1.2; empty: Go's choice, and what old clients need if MinVersion lets them in
	// Hosts are those of the https URLs that others are told. A certificate that does not name them earns a warning.
	Hosts  []string
	Logger *zap.Logger // nil = none
}

// Source has the certificates of one port. Its methods may be called from any goroutine.
type Source struct {
	o    Options
	log  *zap.Logger
	pair *watched[tls.Certificate] // nil without files
	own  *watched[tls.Certificate] // for connections that are made; may be pair
	pool *watched[pool]            // nil without files

	revoked *watched[revoked] // nil without a file

	renewing sync.Mutex // held by whoever renews a certificate that was made up
	renewed  time.Time  // when that was last tried

	// serving caches what was made from the latest pair and pool. Anyone may replace it.
	serving atomic.Pointer[serving]
	failed  logging.Limiter
	proxied envproxy.Warner

	connections connections
}

// serving are the configurations of a port, with all protocols and with HTTP/1.1 alone, and what they were made from.
type serving struct {
	pair       *tls.Certificate
	pool       *x509.CertPool
	all, plain *tls.Config
}

// Load reads the files. The error says which one is wrong, by its flag, and why. What others may find wrong with a
// certificate is logged as a warning: that it has expired, or what it is not good for.
func Load(o Options) (*Source, error) {
	s := &Source{o: o, log: cmp.Or(o.Logger, zap.NewNop())}
	s.proxied.Log = s.log
	for _, load := range []func() error{s.loadPool, s.loadRevoked, s.loadPairs} {
		if err := load(); err != nil {
			return nil, err
		}
	}
	if s.pair != nil && s.pool == nil && o.MadeUp == nil && (o.ClientCertAuth || o.Port == "peer") {
		if missing := NoSystemAuthorities(); missing != "" {
			s.log.Warn("no certificate will be accepted on the " + o.Port + " port: there is no --" + s.flag("trusted-ca-file") + ", and " + missing)
		}
	}
	return s, nil
}

func (s *Source) loadPairs() error {
	cert, key := file{s.flag("cert-file"), s.o.CertFile}, file{s.flag("key-file"), s.o.KeyFile}
	if s.o.MadeUp != nil {
		if err := s.prepare(); err != nil {
			return err
		}
		cert, key = file{s.flag("auto-tls"), s.o.MadeUp.cert()}, file{s.flag("auto-tls"), s.o.MadeUp.key()}
	}
	if (cert.path == "") != (key.path == "") {
		return fmt.Errorf("KeyFile and CertFile must both be present[key: %s, cert: %s]", key.path, cert.path)
	}
	if cert.path != "" {
		s.pair = s.watchPair("the "+s.o.Port+" port", cert, key)
		if err := s.pair.load(); err != nil {
			return err
		}
		if s.o.MadeUp == nil {
			s.remark(s.pair.value.Load())
		}
	}
	s.own = s.pair
	if s.o.ClientCertFile != "" {
		s.own = s.watchPair("connections to other members", file{"peer-client-cert-file", s.o.ClientCertFile}, file{"peer-client-key-file", s.o.ClientKeyFile})
		if err := s.own.load(); err != nil {
			return err
		}
		s.remarkOwn(s.own.value.Load().Leaf)
	}
	return nil
}

// Reload reads the port's certificate now. Otherwise a handshake may use the old one while another reads the new.
func (s *Source) Reload() {
	s.pair.mu.Lock()
	defer s.pair.mu.Unlock()
	s.pair.look(time.Now())
}

// InUse returns the certificates that the port shows, in either direction, and the CAs of its bundles.
func (s *Source) InUse() (shown []*tls.Certificate, authorities []*x509.Certificate) {
	if s.pair != nil {
		shown = append(shown, s.certificate())
	}
	if s.own != s.pair {
		shown = append(shown, s.own.get())
	}
	if s.pool != nil {
		authorities = s.pool.get().certs
	}
	return shown, authorities
}

// Stale reports whether a file has been replaced by one that cannot be used. The port keeps what it
// has loaded before, but another Load would fail.
func (s *Source) Stale() bool {
	return s.pair.isStale() || s.own.isStale() || s.pool.isStale() || s.revoked.isStale()
}

// flag is the name of one of the port's flags.
func (s *Source) flag(name string) string {
	if s.o.Port == "peer" {
		return "peer-" + name
	}
	return name
}

// watchPair follows a certificate and its key. of says what it is for.
func (s *Source) watchPair(of string, cert, key file) *watched[tls.Certificate] {
	return &watched[tls.Certificate]{
		files: []file{cert, key},
		parse: func(contents [][]byte) (*tls.Certificate, error) { return parsePair(cert, key, contents) },
		changed: func(pair *tls.Certificate) {
			s.log.Info("a new certificate of "+of+" is used from now on", zap.String("file", cert.path),
				zap.Stringer("subject", pair.Leaf.Subject), zap.Time("expires", pair.Leaf.NotAfter))
			switch cert.path {
			case s.o.CertFile:
				s.remark(pair)
			case s.o.ClientCertFile:
				s.remarkOwn(pair.Leaf)
			}
		},
		log: s.log, unusable: "the new certificate of " + of + " cannot be used, the old one stays",
	}
}

func (s *Source) loadPool() error {
	var files []file
	var paths []string
	for _, f := range []file{{s.flag("trusted-ca-file"), s.o.TrustedCAFile}, {s.flag("ca-file"), s.o.CAFile}} {
		if f.path != "" {
			files, paths = append(files, f), append(paths, f.path)
		}
	}
	if len(files) == 0 {
		return nil
	}
	s.pool = &watched[pool]{
		files: files,
		parse: func(contents [][]byte) (*pool, error) { return parsePool(files, contents) },
		changed: func(*pool) {
			s.log.Info("new CAs of the "+s.o.Port+" port are trusted from now on", zap.Strings("files", paths))
		},
		log: s.log, unusable: "the new CAs of the " + s.o.Port + " port cannot be used, the old ones stay",
	}
	return s.pool.load()
}

// remark warns of what somebody who connects may find wrong with a certificate.
func (s *Source) remark(pair *tls.Certificate) {
	warn := func(what string, fields ...zap.Field) {
		s.log.Warn("the certificate of the "+s.o.Port+" port "+what, append(fields, zap.String("file", s.o.CertFile))...)
	}
	leaf, now := pair.Leaf, time.Now()
	switch {
	case now.After(leaf.NotAfter):
		warn("has expired: renew it", zap.Time("expired", leaf.NotAfter))
	case now.Before(leaf.NotBefore):
		warn("is not valid yet: wait, or set the clock", zap.Time("valid_from", leaf.NotBefore))
	}
	if algorithm, weak := weakSignature(leaf); weak && !isRoot(leaf) {
		warn("is signed with " + algorithm + ", which is broken: clients that verify it refuse it. Have it reissued with SHA-256")
	}
	if !isFor(leaf, x509.ExtKeyUsageServerAuth) {
		warn("is not for servers: its extended key usage lacks serverAuth, and clients that verify it refuse it")
	}
	for _, host := range s.o.Hosts {
		if err := leaf.VerifyHostname(host); err != nil {
			warn("does not name the host that others are told to connect to: its subjectAltName lacks it", zap.String("host", host), zap.Error(err))
		}
	}
	if info, err := os.Stat(s.o.KeyFile); err == nil && info.Mode().Perm()&0o004 != 0 {
		s.log.Warn("everybody on this machine can read the key of the "+s.o.Port+" port", zap.String("file", s.o.KeyFile), zap.Stringer("mode", info.Mode()))
	}
	if s.o.Port != "peer" {
		return
	}
	if s.o.ClientCertFile == "" && !isFor(leaf, x509.ExtKeyUsageClientAuth) {
		warn("is not for clients: its extended key usage lacks clientAuth, and members that demand a certificate refuse it")
	}
	if s.pool != nil {
		s.remarkChain(pair, warn)
	}
}

// isFor reports whether a certificate may be used for a purpose; without extended key usages it may for any.
func isFor(c *x509.Certificate, usage x509.ExtKeyUsage) bool {
	return len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0 || slices.Contains(c.ExtKeyUsage, usage) ||
		slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
}

// remarkOwn warns of what members may find wrong with a certificate that is for connections to them alone.
func (s *Source) remarkOwn(leaf *x509.Certificate) {
	file := zap.String("file", s.o.ClientCertFile)
	if now := time.Now(); now.After(leaf.NotAfter) || now.Before(leaf.NotBefore) {
		s.log.Warn("the certificate for connections to other members is not valid now: renew it, or set the clock",
			file, zap.Time("from", leaf.NotBefore), zap.Time("to", leaf.NotAfter))
	}
	if !isFor(leaf, x509.ExtKeyUsageClientAuth) {
		s.log.Warn("the certificate for connections to other members is not for clients: its extended key usage lacks clientAuth", file)
	}
}

// remarkChain warns if members that trust the same file refuse the certificate.
func (s *Source) remarkChain(pair *tls.Certificate, warn func(string, ...zap.Field)) {
	sent, between := []*x509.Certificate{pair.Leaf}, x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			between.AddCert(c)
			sent = append(sent, c)
		}
	}
	at := time.Now() // that it is not valid now was said
	if at.After(pair.Leaf.NotAfter) {
		at = pair.Leaf.NotAfter
	} else if at.Before(pair.Leaf.NotBefore) {
		at = pair.Leaf.NotBefore
	}
	_, err := pair.Leaf.Verify(x509.VerifyOptions{
		Roots: s.authorities(), Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}, CurrentTime: at,
	})
	if err != nil {
		a := s.adviseCertificate(err, sent)
		warn("is refused by members that have the same --peer-trusted-ca-file", zap.Error(err), zap.String("hint", a.text))
	}
}
