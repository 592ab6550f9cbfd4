package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
)

// Server returns the configuration for tls.NewListener on a port that has a certificate. protocols are those offered by ALPN, the
// best first; without any, none is agreed on. Clients with which HTTP/2 may not be spoken are offered HTTP/1.1 only.
func (s *Source) Server(protocols ...string) *tls.Config {
	outer := s.base() // speaksHTTP2 asks about its versions and suites
	outer.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		pair, pool := s.certificate(), s.authorities()
		if s.o.Anonymous != "" && slices.Contains(hello.SupportedProtos, s.o.Anonymous) {
			anonymous := s.newServing(pair, pool, false, []string{"http/1.1"}).all
			anonymous.SessionTicketsDisabled = true
			return anonymous, nil
		}
		c := s.serving.Load()
		if c == nil || c.pair != pair || c.pool != pool {
			c = s.newServing(pair, pool, s.o.ClientCertAuth, protocols)
			s.serving.Store(c)
		}
		if slices.Contains(hello.SupportedProtos, "h2") && !speaksHTTP2(hello, pair) {
			return s.noting(c.plain, hello), nil
		}
		return s.noting(c.all, hello), nil
	}
	return outer
}

// SetClientCertAuth changes Options.ClientCertAuth. It must not be called after the port's first handshake has begun.
func (s *Source) SetClientCertAuth(demanded bool) { s.o.ClientCertAuth = demanded }

func (s *Source) newServing(pair *tls.Certificate, pool *x509.CertPool, demanded bool, protocols []string) *serving {
	c := s.base()
	c.Certificates = []tls.Certificate{*pair}
	c.NextProtos = protocols
	// nginx offers one certificate's session in place of another certificate, which the server then never sees.
	c.SessionTicketsDisabled = demanded
	if demanded {
		c.ClientAuth, c.ClientCAs = tls.RequireAndVerifyClientCert, pool
		s.narrow(c)
	}
	plain := c.Clone()
	plain.NextProtos = slices.DeleteFunc(slices.Clone(protocols), func(p string) bool { return p == "h2" })
	return &serving{pair: pair, pool: pool, all: c, plain: plain}
}

// http2Suites are those of TLS 1.2 that HTTP/2 does not forbid (RFC 9113, appendix A), as far as Go has them. Go prefers them to
// all others.
var http2Suites = []uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
}

// speaksHTTP2 reports whether the version and the suite that a client will get are allowed with HTTP/2.
func speaksHTTP2(hello *tls.ClientHelloInfo, pair *tls.Certificate) bool {
	with := *hello
	with.ServerName = "" // whether the certificate names it is the client's business
	if !slices.ContainsFunc(hello.SupportedVersions, func(v uint16) bool { return v >= tls.VersionTLS12 }) {
		return false
	}
	with.CipherSuites = slices.DeleteFunc(slices.Clone(hello.CipherSuites), func(id uint16) bool {
		return !slices.Contains(http2Suites, id)
	})
	return with.SupportsCertificate(pair) == nil
}

// oldSuites are those that Go takes only when they are named: RSA key exchange and 3DES. Clients of the time of TLS 1.1 may have
// no others. Go chooses them last, 3DES after all.
var oldSuites = []uint16{
	tls.TLS_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_RSA_WITH_AES_128_CBC_SHA, tls.TLS_RSA_WITH_AES_256_CBC_SHA,
	tls.TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA, tls.TLS_RSA_WITH_3DES_EDE_CBC_SHA,
}

// base has what both ends of a connection agree on. Whoever lets in TLS 1.0 or 1.1 means the clients that have nothing newer.
func (s *Source) base() *tls.Config {
	c := &tls.Config{MinVersion: s.o.MinVersion, MaxVersion: s.o.MaxVersion, CipherSuites: s.o.CipherSuites}
	if len(c.CipherSuites) == 0 && c.MinVersion != 0 && c.MinVersion < tls.VersionTLS12 {
		for _, suite := range tls.CipherSuites() {
			c.CipherSuites = append(c.CipherSuites, suite.ID)
		}
		c.CipherSuites = append(c.CipherSuites, oldSuites...)
	}
	return c
}

// authorities are those of the bundles; nil: the system's.
func (s *Source) authorities() *x509.CertPool {
	if s.pool == nil {
		return nil
	}
	return s.pool.get().CertPool
}
