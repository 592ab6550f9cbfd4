// Package ca is the certificate authority of a self-managed cluster, and the directory in which a
// member keeps it together with its own certificates.
//
//	ca.go     the CA, and what it signs
//	dir.go    the files, and how they are written
//	renew.go  a member's own certificates
//
// It promises that a certificate is good for one purpose only (see Kind), that private keys are
// written to files of mode 0600 and nowhere else, and that a crash leaves each file whole.
package ca

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

// Kind is what a certificate is for. It is the organizational unit of the subject.
type Kind string

const (
	// Member is for both ends of a connection between members.
	Member Kind = "Pando member"
	// Server is what the client port shows.
	Server Kind = "Pando server"
	// Client names a user.
	Client Kind = "Pando client"
)

// Marks reports whether a certificate is of this kind.
func (k Kind) Marks(c *x509.Certificate) bool {
	return slices.Equal(c.Subject.OrganizationalUnit, []string{string(k)})
}

var usages = map[Kind][]x509.ExtKeyUsage{
	Member: {x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	Server: {x509.ExtKeyUsageServerAuth},
	Client: {x509.ExtKeyUsageClientAuth},
}

const year = 365 * 24 * time.Hour

// Every certificate is valid from firstDay on, and a CA until lastDay (RFC 5280, section 4.1.2.5).
// So a wrong clock spoils no CA, and a machine whose clock is behind accepts the others.
var (
	firstDay = time.Unix(0, 0)
	lastDay  = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
)

// Authority is a CA with its key. Any goroutine may call its methods.
type Authority struct {
	Certificate *x509.Certificate
	KeyPEM      []byte
	key         crypto.Signer
}

// New makes a CA.
func New() (*Authority, error) {
	key, err := NewKey()
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "Pando CA " + rand.Text()[:8]},
		NotBefore: firstDay, NotAfter: lastDay,
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	cert, err := create(template, template, key.Public(), key)
	return &Authority{cert, EncodeKey(key), key}, err
}

// Parse reads a CA's certificate and key in PEM.
func Parse(certificate, key []byte) (*Authority, error) {
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return nil, err
	}
	signer, signs := pair.PrivateKey.(crypto.Signer)
	if !signs || !pair.Leaf.IsCA {
		return nil, errors.New("the certificate is not that of a CA")
	}
	return &Authority{pair.Leaf, key, signer}, nil
}

// Request says what a certificate is to state.
type Request struct {
	Kind Kind
	Name string // of the member or the user
	// Generation is the same in all certificates of a user until they are revoked. It is the serial
	// number of the subject.
	Generation string
	Hosts      []string // names and IP addresses
	Lifetime   time.Duration
}

// Sign makes a certificate. It ends with the CA's at the latest.
func (a *Authority) Sign(r Request, key crypto.PublicKey, now time.Time) (*x509.Certificate, error) {
	end := a.Certificate.NotAfter
	if now.After(end) {
		return nil, fmt.Errorf("the CA expired at %s, and this machine's clock says %s",
			end.Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: r.Name, OrganizationalUnit: []string{string(r.Kind)}, SerialNumber: r.Generation},
		NotBefore: firstDay, NotAfter: now.Add(min(r.Lifetime, end.Sub(now))),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: usages[r.Kind],
	}
	for _, host := range r.Hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return create(template, a.Certificate, key, a.key)
}

// create leaves the serial number to package x509, which draws a random one.
func create(template, parent *x509.Certificate, key crypto.PublicKey, signer crypto.Signer) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key, signer)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

// Fingerprint identifies a CA.
type Fingerprint [sha256.Size]byte

// FingerprintOf hashes a certificate.
func FingerprintOf(c *x509.Certificate) Fingerprint { return sha256.Sum256(c.Raw) }

// NewKey makes a key on P-256.
func NewKey() (crypto.Signer, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }

// NewRSAKey makes a key for clients that cannot use those of NewKey.
func NewRSAKey() (crypto.Signer, error) { return rsa.GenerateKey(rand.Reader, 3072) }

// Encode writes a certificate in PEM.
func Encode(c *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})
}

// EncodeKey writes a key of NewKey or NewRSAKey in PEM. RSA gets the older form, PKCS #1, for old clients.
func EncodeKey(key crypto.Signer) []byte {
	if key, ok := key.(*rsa.PrivateKey); ok {
		return pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})
	}
	der, _ := x509.MarshalPKCS8PrivateKey(key) // it knows P-256
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}
