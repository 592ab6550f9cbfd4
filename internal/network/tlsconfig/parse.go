package tlsconfig

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"
)

// parsePair makes a certificate from the contents of its file and of its key's. Leaf is set in it. Others in the file go along, behind
// the one that the key belongs to, wherever that stands.
func parsePair(cert, key file, contents [][]byte) (*tls.Certificate, error) {
	chain, err := cert.find(contents[0], "a certificate", isCertificate)
	if err != nil {
		return nil, err
	}
	keys, err := key.find(contents[1], "a private key", isKey)
	if err != nil {
		return nil, err
	}
	if _, err := parseAll(cert, chain); err != nil {
		return nil, err
	}
	var first error
	for _, k := range keys {
		for i := range chain {
			pair, err := tls.X509KeyPair(pem.EncodeToMemory(chain[i]), pem.EncodeToMemory(k))
			if err == nil {
				for _, other := range slices.Concat(chain[:i], chain[i+1:]) {
					pair.Certificate = append(pair.Certificate, other.Bytes)
				}
				return &pair, checkKey(key, pair.PrivateKey)
			}
			first = cmp.Or(first, err)
		}
	}
	if strings.Contains(first.Error(), "does not match") {
		return nil, key.wrong("is not the key of the certificate in --%s %s", cert.flag, cert.path)
	}
	return nil, key.wrong("%w", first)
}

// checkKey refuses a key with which no handshake would succeed.
func checkKey(f file, key crypto.PrivateKey) error {
	if key, ok := key.(*ecdsa.PrivateKey); ok && key.Curve == elliptic.P224() {
		return f.wrong("is an ECDSA key with P-224, which TLS does not have: make one with P-256")
	}
	if key, ok := key.(*rsa.PrivateKey); ok {
		digest := sha256.Sum256(nil)
		if _, err := key.Sign(rand.Reader, digest[:], crypto.SHA256); err != nil {
			return f.wrong("cannot be used: %w. Make an RSA key of 2048 bits or more", err)
		}
	}
	return nil
}

func parseAll(f file, blocks []*pem.Block) ([]*x509.Certificate, error) {
	var all []*x509.Certificate
	for i, b := range blocks {
		c, err := x509.ParseCertificate(b.Bytes)
		switch {
		case err != nil && strings.Contains(err.Error(), "negative serial number"):
			return nil, f.wrong("certificate %d of %d: %w, which is not valid: reissue it; until then the environment variable "+
				"GODEBUG=x509negativeserial=1 lets it pass", i+1, len(blocks), err)
		case err != nil:
			return nil, f.wrong("certificate %d of %d: %w", i+1, len(blocks), err)
		}
		all = append(all, c)
	}
	return all, nil
}

// pool are the authorities of bundles. A CertPool does not tell what is in it.
type pool struct {
	*x509.CertPool
	certs []*x509.Certificate
}

// parsePool makes a pool from the contents of bundles. Each must hold a certificate, and only certificates that can be read.
func parsePool(files []file, contents [][]byte) (*pool, error) {
	all := &pool{CertPool: x509.NewCertPool()}
	for i, f := range files {
		blocks, err := f.find(contents[i], "a certificate", isCertificate)
		if err != nil {
			return nil, err
		}
		certs, err := parseAll(f, blocks)
		if err != nil {
			return nil, err
		}
		for _, c := range certs {
			all.AddCert(c)
		}
		all.certs = append(all.certs, certs...)
	}
	return all, nil
}
