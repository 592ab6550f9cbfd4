package tlsconfig

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"strings"
)

const supportedKeys = "the key of its certificate has to be RSA, Ed25519 or ECDSA with P-256, P-384 or P-521"

// said are errors of crypto/tls and its alerts that have no type, by a part of their text, and what to do about them. The
// first that fits counts.
var said = []struct{ part, peer, client string }{
	{"didn't provide a certificate",
		"it needs --peer-cert-file and --peer-key-file: --peer-trusted-ca-file or --peer-client-cert-auth makes this member demand a certificate",
		"it has to present a certificate, because of this server's --trusted-ca-file or --client-cert-auth " +
			"(curl: --cert and --key, etcdctl: --cert-file and --key-file)"},
	{"bad record MAC", // with TLS 1.3, OpenSSL sends this alert unencrypted
		"it probably does not accept this server's certificate: it needs the CA's certificate (curl: --cacert), " +
			"and has to connect to a host that the certificate names", ""},
	{"negative serial number",
		"its certificate has a negative serial number, which is not valid: reissue it", ""},
	{"unsupported elliptic curve", supportedKeys, ""},
	{"failed to parse",
		"its certificate is malformed: reissue it", ""},
	{"-bit keys are insecure",
		"its certificate has an RSA key of less than 1024 bits, which is refused: it needs another key, of 2048 or more", ""},
	{"RSA key larger than",
		"its certificate has an RSA key that is too large: use one of 2048 to 8192 bits", ""},
	{"unsupported public key", supportedKeys, ""},
	{"unsupported type of public key", supportedKeys, ""},
	{"SSLv2 handshake",
		"it begins as SSL 2 did, which is not understood: switch that off in it (Java: leave SSLv2Hello out of the enabled protocols)", ""},
	{"signature_algorithms",
		"it leaves SHA-1 as the only signature, as early programs with TLS 1.2 do: the environment variable GODEBUG=tlssha1=1 lets it in", ""},
	{"certificate's signature algorithms",
		"it may know SHA-1 signatures only: the environment variable GODEBUG=tlssha1=1 lets it in", ""},
	{"protocol version", "the two have no TLS version in common: see --tls-min-version and --tls-max-version", ""},
	{"unsupported versions", "the two have no TLS version in common: see --tls-min-version and --tls-max-version", ""},
	{"no cipher suite", "the two have no cipher suite in common: --tls-min-version 1.0 lets old programs in, --cipher-suites names others", ""},
}

// alerts are what the other side may have against this one.
var alerts = []struct{ part, peer, client string }{
	{"protocol version", "the two have no TLS version in common: see --tls-min-version and --tls-max-version", ""},
	{"handshake failure", "the two may have no cipher suite in common: see --cipher-suites", ""},
	{"unknown certificate authority",
		"it does not accept this member's certificate: it does not trust the CA that signed it. Compare --peer-trusted-ca-file",
		"it does not trust the CA that signed this server's certificate: it needs the CA's certificate (curl: --cacert, etcdctl: --ca-file)"},
	{"expired certificate", "it does not accept this member's certificate, which has expired by its clock: compare the clocks", ""},
	{"",
		"it does not accept this member's certificate; its log says why. It has to be signed by a CA that it trusts, " +
			"name this member's host, be valid by its clock, and be for serverAuth and clientAuth",
		"it does not accept this server's certificate, which has to be signed by a CA that it trusts and to name the host " +
			"that it connects to in subjectAltName. Its clock has to be right, too"},
}

// advise says what to do about a handshake that failed. The advice is empty if the cause is unknown.
func (s *Source) advise(err error) advice {
	if s.o.Hint != "" && isAboutTrust(err) {
		return advice{s.o.Hint, s.o.Hint}
	}
	if refused, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return s.adviseCertificate(refused.Err, refused.UnverifiedCertificates)
	}
	if narrowed, ok := errors.AsType[*narrowedError](err); ok {
		return narrowed.advice
	}
	text := err.Error()
	_, noTLS := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case !noTLS && !strings.Contains(text, "server gave HTTP response"), strings.Contains(text, "SSLv2"):
	case s.o.Port == "client":
		return advisef("it does not speak TLS: its URL has to begin with https://")
	default:
		return advisef("it does not speak TLS: compare http and https in the peer URLs of both")
	}
	known := said
	if IsAlert(err) {
		known = alerts
	}
	for _, k := range known {
		if !strings.Contains(text, k.part) {
			continue
		}
		if s.o.Port == "client" && k.client != "" {
			return advice{k.part + k.client, k.client}
		}
		return advice{k.part + k.peer, k.peer}
	}
	return advice{}
}

// isAboutTrust reports whether one side lacks a certificate of a CA that the other trusts.
func isAboutTrust(err error) bool {
	if strings.Contains(err.Error(), "expired certificate") {
		return false
	}
	_, unknown := errors.AsType[x509.UnknownAuthorityError](err)
	return unknown || strings.Contains(err.Error(), "didn't provide a certificate") || IsAlert(err) && strings.Contains(err.Error(), "certificate")
}

// adviseCertificate is advise for a certificate that package x509 refuses. sent are it and the others that came along.
func (s *Source) adviseCertificate(err error, sent []*x509.Certificate) advice {
	t := s.trust()
	sent = sent[:min(len(sent), maxChain)]
	if host, ok := errors.AsType[x509.HostnameError](err); ok {
		return adviseHost(host)
	}
	if s.pool == nil && systemTrustsNobody() {
		return advisef("there is no --%s, and %s", s.flag("trusted-ca-file"), NoSystemAuthorities())
	}
	if _, ok := errors.AsType[x509.UnhandledCriticalExtension](err); ok {
		return advisef("a certificate has a critical extension that is not understood: reissue it without the extension")
	}
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	if !ok {
		return cmp.Or(t.explain(sent), advisef("its certificate is not signed by a CA %s", t.where))
	}
	what := "its certificate"
	if len(sent) > 0 && invalid.Cert != sent[0] {
		what = "the certificate of the CA " + name(invalid.Cert) + " above it"
	}
	switch invalid.Reason {
	case x509.Expired:
		return advisef("renew %s, or set the clocks", what)
	case x509.IncompatibleUsage:
		return s.adviseUsage(sent)
	case x509.NotAuthorizedToSign:
		return advisef("%s lacks basicConstraints CA:TRUE and so may not sign: reissue it from the same key", what)
	case x509.TooManyIntermediates:
		return advisef("%s allows fewer CAs below it (pathlen) than there are", what)
	case x509.CANotAuthorizedForThisName, x509.UnconstrainedName, x509.NameConstraintsWithoutSANs:
		return advisef("a CA above its certificate may not sign for the names in it (nameConstraints)")
	}
	return advisef("it needs another certificate")
}

// adviseHost says what a certificate lacks that is not for the host that was connected to.
func adviseHost(err x509.HostnameError) advice {
	c := err.Certificate
	if len(c.DNSNames)+len(c.IPAddresses)+len(c.URIs)+len(c.EmailAddresses) == 0 {
		return advisef("its certificate has to name %s in subjectAltName (as IP: if that is an address); a common name alone does "+
			"not count any more (openssl: -addext subjectAltName=...)", err.Host)
	}
	return advisef("its certificate has to name %s in subjectAltName (as IP: if that is an address)", err.Host)
}

// adviseUsage says which purpose is missing, and where: an authority that lists purposes passes on no other.
func (s *Source) adviseUsage(sent []*x509.Certificate) advice {
	if len(sent) > 1 && isFor(sent[0], x509.ExtKeyUsageServerAuth) && isFor(sent[0], x509.ExtKeyUsageClientAuth) {
		if i := slices.IndexFunc(sent[1:], func(c *x509.Certificate) bool {
			return !isFor(c, x509.ExtKeyUsageServerAuth) || !isFor(c, x509.ExtKeyUsageClientAuth)
		}); i >= 0 {
			return advisef("the CA %s above its certificate has an extended key usage without serverAuth or clientAuth, and "+
				"so cannot sign for it", name(sent[i+1]))
		}
	}
	if s.o.Port == "client" {
		return advisef("the extended key usage of its certificate has to have clientAuth (openssl: extendedKeyUsage=clientAuth)")
	}
	return advisef("the extended key usage of its certificate has to have both serverAuth and clientAuth: members use it for either, " +
		"unless they have a --peer-client-cert-file")
}

// trust is who may sign for those who connect, and for those connected to.
func (s *Source) trust() trust {
	t := trust{flag: "--" + s.flag("trusted-ca-file")}
	if s.pool == nil {
		t.where = "among the system's CAs"
		return t
	}
	if s.o.TrustedCAFile == "" {
		t.flag = "--" + s.flag("ca-file")
	}
	t.authorities, t.where = s.pool.value.Load().certs, "in this member's "+t.flag
	return t
}

// IsAlert reports whether the other side has said what it has against us.
func IsAlert(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error"
}
