package tlsconfig

import (
	"bytes"
	"cmp"
	"crypto/rsa"
	"crypto/x509"
	"fmt"
	"strings"
	"time"
)

// advice is what an operator can do about a certificate or a handshake. The same format says the same thing, whatever the
// names in it are, which the other side may have chosen: the log repeats by format.
type advice struct{ format, text string }

func advisef(format string, args ...any) advice { return advice{format, fmt.Sprintf(format, args...)} }

// maxChain bounds the way up from a certificate to an authority, and maxNames what a log line takes of the other side's names.
const (
	maxChain = 10
	maxNames = 200
)

// trust is who may sign certificates, and where that is configured.
type trust struct {
	authorities []*x509.Certificate // nil: the system's, which nobody can list
	flag        string              // --peer-trusted-ca-file or the like
	where       string              // "in" it, or "among the system's authorities"
}

// explain says why no chain leads from the first certificate to an authority, or "" if it finds nothing. Package x509 says
// "unknown authority" to all of it. The others are what was sent along.
func (t trust) explain(sent []*x509.Certificate) advice {
	if len(sent) == 0 {
		return advice{}
	}
	at, what := sent[0], "its certificate"
	for range maxChain {
		if algorithm, weak := weakSignature(at); weak && !isRoot(at) {
			return advisef("%s is signed with %s, which is broken and refused: have it reissued with SHA-256 "+
				"(openssl: -sha256)", what, algorithm)
		}
		if parent, a := t.above(at, t.authorities, what); parent != nil || a.text != "" {
			return a
		}
		parent, a := t.above(at, sent, what)
		if parent == nil {
			return cmp.Or(a, t.unknown(at, what))
		}
		at, what = parent, "the certificate of the CA "+name(parent)+" above it"
	}
	return advice{}
}

// above finds who has signed a certificate. If there are only some of that name that cannot have, or must not, the advice says why.
func (t trust) above(child *x509.Certificate, among []*x509.Certificate, what string) (*x509.Certificate, advice) {
	var a advice
	for _, c := range among {
		if c == child || !bytes.Equal(c.RawSubject, child.RawIssuer) || bytes.Equal(c.Raw, child.Raw) {
			continue
		}
		if a = t.unfit(c, child, what); a.text == "" {
			return c, advice{}
		}
	}
	return nil, a
}

// unfit says why an authority of the right name does not vouch for a certificate.
func (t trust) unfit(ca, child *x509.Certificate, what string) advice {
	key, isRSA := ca.PublicKey.(*rsa.PublicKey)
	switch {
	case ca.Version == 3 && !ca.BasicConstraintsValid, ca.BasicConstraintsValid && !ca.IsCA:
		return advisef("%s is signed by %s, whose own certificate lacks basicConstraints CA:TRUE and so may not sign: make that "+
			"one anew from the same key (openssl: -addext basicConstraints=critical,CA:TRUE)", what, name(ca))
	case ca.KeyUsage != 0 && ca.KeyUsage&x509.KeyUsageCertSign == 0:
		return advisef("%s is signed by %s, whose own certificate has a keyUsage without keyCertSign and so may not sign: make "+
			"that one anew from the same key", what, name(ca))
	case isRSA && key.N.BitLen() < minRSA:
		return advisef("%s is signed by %s with an RSA key of %d bits; below %d they are refused: that CA needs another key",
			what, name(ca), key.N.BitLen(), minRSA)
	case child.CheckSignatureFrom(ca) != nil:
		return advisef("%s is signed by another %s than the one %s: the names are the same, the keys are not", what, name(ca), t.where)
	case time.Now().After(ca.NotAfter):
		return advisef("the certificate of the CA %s expired on %s: renew it in %s", name(ca), ca.NotAfter.Format(time.DateOnly), t.flag)
	}
	return advice{}
}

// minRSA is the least number of bits that package rsa takes.
const minRSA = 1024

func (t trust) unknown(at *x509.Certificate, what string) advice {
	if isRoot(at) {
		return advisef("%s is self-signed: add it to %s, or use one that a CA there has signed", what, t.flag)
	}
	return advisef("%s is signed by %s, which is not %s: add that CA to %s or, if it is an intermediate one, append its "+
		"certificate to the file that has the one below it", what, issuer(at), t.where, t.flag)
}

// isRoot reports whether a certificate names itself as its issuer. Nobody checks the signature of a trusted one.
func isRoot(c *x509.Certificate) bool { return bytes.Equal(c.RawIssuer, c.RawSubject) }

func weakSignature(c *x509.Certificate) (algorithm string, weak bool) {
	switch c.SignatureAlgorithm {
	case x509.SHA1WithRSA, x509.ECDSAWithSHA1, x509.DSAWithSHA1:
		return "SHA-1", true
	case x509.MD5WithRSA:
		return "MD5", true
	case x509.MD2WithRSA:
		return "MD2", true
	}
	return "", false
}

func name(c *x509.Certificate) string   { return quoted(c.Subject.String()) }
func issuer(c *x509.Certificate) string { return quoted(c.Issuer.String()) }

// quoted is a name that the other side has chosen, as a log line may have it.
func quoted(text string) string { return fmt.Sprintf("%q", shortened(text, maxNames)) }

func shortened(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "") + "..."
}
